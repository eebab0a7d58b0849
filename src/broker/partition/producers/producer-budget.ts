import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { GroupId } from '../../../std/brands.ts';
import type { Clock, TimerHandle, Timers } from '../../../std/environment.ts';
import { binary, bool, int32, int64, nothing, repeated, struct, versioned } from '../../calls/binary.ts';
import { definePeerService } from '../../calls/peer-service.ts';
import { type Holder, heaviestOf } from '../../limits/holders.ts';
import { LimitMeter, type Usage } from '../../limits/limit-meter.ts';
import { PRODUCER_STATES } from './producer-limits.ts';

export interface BudgetedPartition {
  readonly group: { readonly groupId: GroupId };
  readonly topic: string;
  readonly producerCount: number;
  heaviestClient(): Holder | undefined;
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

export const CROWDED = definePeerService({
  name: 'producers.crowded',
  request: versioned(struct({ isFull: bool, keep: int32, groupIds: repeated(int64) })),
  response: binary(nothing),
});

const TIMEOUT_MS = 5_000;
/** Fractions of the limit. The headroom above EXHAUSTED_SHARE is for producers that arrive between checks. */
const KEPT_SHARE = 0.6;
const EVICTING_SHARE = 0.7;
const FULL_SHARE = 0.85;
const EXHAUSTED_SHARE = 0.95;
const CHECK_MS_MIN = 250;
const CHECK_MS_MAX = 10_000;
/** An upper bound on the growth rate, used to check less often while there is room. */
const STATES_PER_MS_MAX = 50;

export class ProducerBudget {
  readonly limit: number;
  readonly meter: LimitMeter;
  readonly #options: ProducerBudgetOptions;
  #timer: TimerHandle | undefined;

  constructor(options: ProducerBudgetOptions) {
    this.#options = options;
    this.limit = options.limit;
    this.meter = new LimitMeter(PRODUCER_STATES, options.clock, () => this.#usage());
    CROWDED.serve(options.raft, ({ groupIds, keep, isFull }) => this.#shrink(new Set(groupIds), keep, isFull));
  }

  get count(): number {
    let count = 0;
    for (const { producerCount } of this.#options.partitions()) count += producerCount;
    return count;
  }

  start(): void {
    const { count, limit } = this;
    if (count > limit * EVICTING_SHARE) this.#tellLeaders(count);
    const safeMs = (limit * FULL_SHARE - count) / STATES_PER_MS_MAX;
    const pauseMs = Math.min(CHECK_MS_MAX, Math.max(CHECK_MS_MIN, safeMs));
    this.#timer = this.#options.timers.after(pauseMs, () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #usage(): Usage {
    const { count, limit } = this;
    const usage = { used: count, max: limit, heaviest: () => this.#heaviest() };
    return count >= limit * FULL_SHARE ? { ...usage, finding: { severity: 'critical' } } : usage;
  }

  /** In the topic with the most producers. Followers know no clients. */
  #heaviest(): Holder | undefined {
    const all = [...this.#options.partitions()];
    const topic = heaviestOf(
      all,
      (each) => each.topic,
      (each) => each.producerCount,
    );
    if (topic === undefined) return undefined;
    const clients = all.filter((each) => each.topic === topic.name).flatMap((each) => each.heaviestClient() ?? []);
    const client = heaviestOf(
      clients,
      ({ name }) => name,
      ({ amount }) => amount,
    );
    if (client === undefined) return { ...topic, name: `topic ${topic.name}` };
    return { ...client, name: `${client.name} on topic ${topic.name}` };
  }

  #tellLeaders(count: number): void {
    const { raft, partitions } = this.#options;
    const all = [...partitions()].sort((some, other) => some.producerCount - other.producerCount);
    const share = fairShare(all, this.limit * KEPT_SHARE);
    const crowded = all.filter(({ producerCount }) => producerCount > share);
    const isFull = count >= this.limit * FULL_SHARE;
    const keep = count >= this.limit * EXHAUSTED_SHARE ? 0 : share;
    for (const [leader, led] of Map.groupBy(crowded, ({ group }) => raft.leaderOf(group.groupId)?.leader)) {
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
