/**
 * Keeps the producer states of all replicas on a broker within `max.producer.states`. Only leaders can evict, so a
 * broker near the limit tells the leaders of its most crowded partitions how many producers to keep.
 */
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { GroupId } from '../../../std/brands.ts';
import type { Clock, TimerHandle, Timers } from '../../../std/environment.ts';
import { groupBy } from '../../../std/group-by.ts';
import { binary, bool, int32, int64, nothing, repeated, struct, versioned } from '../../calls/binary.ts';
import { definePeerService } from '../../calls/peer-service.ts';

export interface BudgetedPartition {
  readonly group: { readonly groupId: GroupId };
  readonly topic: string;
  readonly producerCount: number;
  shrinkProducersTo(count: number, isFull: boolean): void;
}

export interface ProducerBudgetOptions {
  readonly raft: Pick<RaftGroups, 'serve' | 'request' | 'leaderOf'>;
  readonly clock: Clock;
  readonly timers: Timers;
  /** max.producer.states */
  readonly limit: number;
  /** All replicas on this broker. */
  partitions(): Iterable<BudgetedPartition>;
}

export interface Crowding {
  /** New producers of the crowded partitions have to wait. */
  readonly isFull: boolean;
  /** The topic of the partition with the most producers. */
  readonly topic: string;
}

export const CROWDED = definePeerService({
  name: 'producers.crowded',
  request: versioned(struct({ isFull: bool, keep: int32, groupIds: repeated(int64) })),
  response: binary(nothing),
});

const TIMEOUT_MS = 5_000;
/** Fractions of the limit. The headroom above FULL_SHARE is for producers that arrive between checks. */
const KEPT_SHARE = 0.6;
const EVICTING_SHARE = 0.7;
const FULL_SHARE = 0.85;
const CHECK_MS_MIN = 250;
const CHECK_MS_MAX = 10_000;
/** An upper bound on the growth rate, used to check less often while there is room. */
const STATES_PER_MS_MAX = 50;
/** Evictions come in waves. Reporting them this long keeps the doctor's finding from flapping. */
const REMEMBERED_MS = 600_000;

export class ProducerBudget {
  readonly limit: number;
  readonly #options: ProducerBudgetOptions;
  #crowding: (Crowding & { readonly atMs: number }) | undefined;
  #timer: TimerHandle | undefined;

  constructor(options: ProducerBudgetOptions) {
    this.#options = options;
    this.limit = options.limit;
    CROWDED.serve(options.raft, ({ groupIds, keep, isFull }) => this.#shrink(new Set(groupIds), keep, isFull));
  }

  get count(): number {
    let count = 0;
    for (const { producerCount } of this.#options.partitions()) count += producerCount;
    return count;
  }

  /** Undefined unless the limit has had an effect lately. */
  get crowding(): Crowding | undefined {
    const crowding = this.#crowding;
    return crowding && this.#options.clock.monotonicMs() < crowding.atMs + REMEMBERED_MS ? crowding : undefined;
  }

  start(): void {
    const { count, limit } = this;
    if (count > limit * EVICTING_SHARE) this.#tellLeaders(count >= limit * FULL_SHARE);
    else if (this.#crowding?.isFull) this.#crowding = { ...this.#crowding, isFull: false };
    const safeMs = (limit * FULL_SHARE - count) / STATES_PER_MS_MAX;
    const pauseMs = Math.min(CHECK_MS_MAX, Math.max(CHECK_MS_MIN, safeMs));
    this.#timer = this.#options.timers.after(pauseMs, () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #tellLeaders(isFull: boolean): void {
    const { raft, partitions, clock } = this.#options;
    const all = [...partitions()].sort((some, other) => some.producerCount - other.producerCount);
    const keep = fairShare(all, this.limit * KEPT_SHARE);
    const crowded = all.filter(({ producerCount }) => producerCount > keep);
    this.#crowding = { isFull, topic: all.at(-1)!.topic, atMs: clock.monotonicMs() };
    for (const [leader, led] of groupBy(crowded, ({ group }) => raft.leaderOf(group.groupId)?.leader)) {
      if (leader === undefined) continue;
      const groupIds = led.map(({ group }) => group.groupId);
      // The next check retries.
      CROWDED.call(raft, leader, { isFull, keep, groupIds }, TIMEOUT_MS).catch(() => undefined);
    }
  }

  #shrink(groupIds: ReadonlySet<number>, keep: number, isFull: boolean): void {
    for (const partition of this.#options.partitions()) {
      if (groupIds.has(partition.group.groupId)) partition.shrinkProducersTo(keep, isFull);
    }
  }
}

/** The per-partition cap that brings the sum down to `total`. Small partitions pass on their unused share. */
function fairShare(ascending: readonly BudgetedPartition[], total: number): number {
  let left = total;
  for (const [at, { producerCount }] of ascending.entries()) {
    const share = Math.floor(left / (ascending.length - at));
    if (producerCount > share) return share;
    left -= producerCount;
  }
  return total;
}
