/**
 * The jobs that a fetch may take, and the order in which it does. A higher priority goes first, but leaves the lower
 * ones a share. Within a priority, the origins take turns.
 */
import { OffsetRanges, type OffsetsView, sizeOf } from '../../../../broker/partition/shares/offset-ranges.ts';
import { PASSES_PER_TURN, PRIORITIES, type Priority } from '../../../../kafka-protocol/job-kinds.ts';
import { assert } from '../../../../std/assert.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';

/** How a job has become ready: out of a block, straight from the log at its time, by a schedule, or at once. */
export const ORIGINS = ['block', 'log', 'tick', 'immediate'] as const;
export type Origin = (typeof ORIGINS)[number];

/** A priority whose records could not be read for a while must not take over afterwards. */
const OWED_MAX = 256;

/** The ready jobs of one priority and origin. The value is the number of deliveries so far. */
export interface Lane {
  readonly priority: Priority;
  readonly origin: Origin;
  readonly offsets: OffsetsView<0>;
}

export interface Turn {
  readonly lane: Lane;
  readonly countMax: number;
}

interface OwnLane extends Lane {
  readonly offsets: OffsetRanges<0>;
}

interface Level {
  /** The one that was served last comes last. */
  lanes: readonly OwnLane[];
  passes: number;
}

export class Lanes {
  readonly #levels: readonly Level[] = PRIORITIES.map((priority) => ({
    lanes: ORIGINS.map((origin) => ({ priority, origin, offsets: new OffsetRanges<0>() })),
    passes: 0,
  }));
  readonly #all: readonly OwnLane[] = this.#levels.flatMap(({ lanes }) => lanes);

  get all(): readonly Lane[] {
    return this.#all;
  }

  get rangeCount(): number {
    return this.#all.reduce((sum, { offsets }) => sum + offsets.rangeCount, 0);
  }

  get turns(): Turn[] {
    const owed: Turn[] = [];
    const rest: Turn[] = [];
    for (const { lanes, passes } of this.#levels) {
      const filled = lanes.filter(hasJobs);
      if (filled.length > 0 && passes >= PASSES_PER_TURN)
        owed.push({ lane: filled[0]!, countMax: Math.floor(passes / PASSES_PER_TURN) });
      for (const lane of filled) rest.push({ lane, countMax: Number.POSITIVE_INFINITY });
    }
    return [...owed, ...rest];
  }

  of(priority: Priority, origin: Origin): Lane {
    return this.#all[PRIORITIES.indexOf(priority) * ORIGINS.length + ORIGINS.indexOf(origin)]!;
  }

  /** Undefined if no job is ready. */
  get topPriority(): Priority | undefined {
    return this.#all.find(hasJobs)?.priority;
  }

  has(priority: Priority): boolean {
    return this.#levels[PRIORITIES.indexOf(priority)]!.lanes.some(hasJobs);
  }

  sizeOf(origin: Origin): number {
    let size = 0;
    for (const lane of this.#all) if (lane.origin === origin) size += lane.offsets.size;
    return size;
  }

  /** It is Infinity if no job has this origin. */
  firstOffsetOf(origin: Origin): number {
    let first = Number.POSITIVE_INFINITY;
    for (const lane of this.#all)
      if (lane.origin === origin) first = Math.min(first, lane.offsets.first?.from ?? first);
    return first;
  }

  /** A lane that has a job in the range. */
  find(range: OffsetRange): Lane | undefined {
    return this.#all.find(({ offsets }) => offsets.overlaps(range));
  }

  add(range: OffsetRange, lane: Lane): void {
    (lane as OwnLane).offsets.set(range, 0);
  }

  remove(range: OffsetRange): void {
    for (const { offsets } of this.#all) offsets.take(range);
  }

  /** For the jobs that a fetch takes. */
  take(range: OffsetRange, lane: Lane): void {
    const count = range.to - range.from;
    assert(sizeOf((lane as OwnLane).offsets.take(range)) === count, 'A fetch took a job that was not ready');
    const rank = PRIORITIES.indexOf(lane.priority);
    const level = this.#levels[rank]!;
    if (level.lanes.at(-1) !== lane) level.lanes = [...level.lanes.filter((each) => each !== lane), lane as OwnLane];
    level.passes = Math.max(0, level.passes - count * PASSES_PER_TURN);
    for (const lower of this.#levels.slice(rank + 1))
      lower.passes = lower.lanes.some(hasJobs) ? Math.min(lower.passes + count, OWED_MAX * PASSES_PER_TURN) : 0;
  }
}

function hasJobs({ offsets }: Lane): boolean {
  return offsets.size > 0;
}
