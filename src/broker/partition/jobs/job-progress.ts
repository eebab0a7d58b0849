/**
 * How far a job has got. The first share group to get there counts: otherwise a slow or abandoned group would keep ids
 * taken and ticks skipped, and the other groups would miss jobs.
 */
import type { OffsetRange } from '../../../std/offset-range.ts';
import { awaitsLetter, hasStarted, type ShareState } from '../shares/share-state.ts';

/** A job is `pending` while it waits for its first attempt or for another one. */
export type JobStage = 'pending' | 'running' | 'ended';

export class JobProgress {
  readonly #logStartOffset: () => number;
  readonly #groups: () => ReadonlyMap<string, ShareState>;

  constructor(logStartOffset: () => number, groups: () => ReadonlyMap<string, ShareState>) {
    this.#logStartOffset = logStartOffset;
    this.#groups = groups;
  }

  get groups(): Iterable<ShareState> {
    return this.#groups().values();
  }

  /** No job from this offset on is finished. */
  get reachedTo(): number {
    return Math.max(this.#logStartOffset(), ...Array.from(this.groups, ({ nextOffset }) => nextOffset));
  }

  /** A job runs while any group has a lease for it. One that only awaits its dead letter has ended. */
  stageOf(offset: number, runAtMs: number | undefined): JobStage {
    let isDead = false;
    for (const { unfinished } of this.groups) {
      const last = unfinished.at(offset);
      if (last?.outcome === 'leased') return 'running';
      isDead ||= awaitsLetter(last);
    }
    return isDead || this.isFinished(offset, runAtMs) ? 'ended' : 'pending';
  }

  /** Whether the job has died, and its letter is marked. */
  hasMark(offset: number): boolean {
    return this.#groups()
      .values()
      .some(({ marks }) => marks.at(offset) !== undefined);
  }

  /** Whether there are groups, and all of them have left these cancelled jobs behind. */
  haveAllPassed(range: OffsetRange): boolean {
    const hasPassed = ({ nextOffset, unfinished, cancelledInBlocks }: ShareState): boolean =>
      range.to <= nextOffset && !unfinished.overlaps(range) && !cancelledInBlocks.overlaps(range);
    return this.#groups().size > 0 && this.#groups().values().every(hasPassed);
  }

  /** The jobs in the range that wait for a running one. */
  successorsIn(range: OffsetRange): number[] {
    const links = [...this.groups].flatMap(({ successors }) => successors.waiting.within(range));
    return links.filter(({ value }) => this.stageOf(value, undefined) === 'running').map(({ from }) => from);
  }

  /** The jobs that this one waits for, in any group. */
  predecessorsOf(offset: number): number[] {
    return [...this.groups].flatMap(({ successors }) => successors.waiting.at(offset) ?? []);
  }

  /** A deleted job counts as finished. So does one that all groups have skipped at their start, because none will run it. */
  isFinished(offset: number, runAtMs: number | undefined): boolean {
    if (offset < this.#logStartOffset()) return true;
    let isOwed = this.#groups().size === 0;
    for (const group of this.#groups().values()) {
      if (offset < group.skippedTo) continue;
      if (group.isFinished(offset, runAtMs)) return true;
      isOwed = true;
    }
    return !isOwed;
  }

  /**
   * Whether a job without a delay has yet to start. The offset -1 has no job.
   * A group that has skipped the job needs the next tick.
   */
  isWaiting(offset: number): boolean {
    const hasPassed = (group: ShareState): boolean =>
      group.isFinished(offset, undefined) || hasStarted(group.unfinished.at(offset));
    return offset >= this.#logStartOffset() && ![...this.#groups().values()].some(hasPassed);
  }
}
