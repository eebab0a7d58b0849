/** Checks a group's pause and limits by what its members get and its partitions store, without the brokers' ledger. */
import { sizeOf } from '../../../../src/broker/partition/shares/offset-ranges.ts';
import type { ShareState } from '../../../../src/broker/partition/shares/share-state.ts';
import type { SimulatedTime } from '../../simulated-clock.ts';
import { imageOf } from '../node-image.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { type LimitsPlan, QUEUE_GROUP } from './queue-plan.ts';

/** A coordinator forgets the leases of a partition that has been silent for longer. */
const SILENCE_MS = 15_000;
/** Steady clocks differ by a percent. */
const INTERVAL_SHARE = 0.98;

export interface LimitChecksOptions {
  readonly limits: LimitsPlan;
  readonly time: SimulatedTime;
  readonly nodes: readonly SimulatedNode[];
  /** A new coordinator continues the window by the brokers' clocks. */
  readonly hasSteadyClocks: boolean;
}

/** The methods that return a string describe a violation with it. */
export class LimitChecks {
  readonly coverage = { 'queues.limitedStarts': 0, 'queues.pauses': 0 };
  /** The limits are about to be raised. */
  isOver = false;
  readonly #options: LimitChecksOptions;
  /** The recent starts, each with the earliest time at which it can have happened. */
  #startsFromMs: number[] = [];
  readonly #leases = new Map<string, number>();
  #firstLeaseMs: number | undefined;
  #pausedSinceMs: number | undefined;
  /** The first time in this pause at which no leader had an entry on its way. */
  #drainedSinceMs: number | undefined;

  constructor(options: LimitChecksOptions) {
    this.#options = options;
  }

  get nowMs(): number {
    return this.#options.time.now;
  }

  /** To be called now and then while the group is paused. A broker that is cut off may not know of that. */
  notePause(): void {
    if (!this.#isPausedEverywhere) return this.noteResume();
    if (this.#isDrained) this.#drainedSinceMs ??= this.nowMs;
    if (this.#pausedSinceMs === undefined) {
      this.#pausedSinceMs = this.nowMs;
      this.coverage['queues.pauses']++;
    }
  }

  noteResume(): void {
    this.#pausedSinceMs = undefined;
    this.#drainedSinceMs = undefined;
  }

  /** A member has got a record that was acquired no earlier than `fromMs`. */
  start(fromMs: number): string | undefined {
    return this.#start(fromMs, this.#pausedSinceMs);
  }

  /** A worker has got a record whose lease was applied at `atMs`. It may have been proposed before the pause. */
  startLeased(atMs: number): string | undefined {
    return this.#start(atMs, this.#drainedSinceMs);
  }

  #start(fromMs: number, forbiddenSinceMs = Number.POSITIVE_INFINITY): string | undefined {
    const { limits, time, hasSteadyClocks } = this.#options;
    if (this.isOver) return undefined;
    this.coverage['queues.limitedStarts']++;
    if (fromMs > forbiddenSinceMs && this.#isPausedEverywhere) return 'is delivered to a paused group';
    // A leap stands for days of downtime, which end the period.
    const sinceMs = Math.max(this.nowMs - INTERVAL_SHARE * limits.intervalMs, time.leapedAtMs);
    this.#startsFromMs = [...this.#startsFromMs, fromMs].filter((atMs) => atMs > sinceMs);
    const isTooFast = hasSteadyClocks && limits.rateMax > 0 && this.#startsFromMs.length > limits.rateMax;
    return isTooFast ? `is one of ${this.#startsFromMs.length} starts within ${limits.intervalMs} ms` : undefined;
  }

  /** One response has so many records, which were locked together whatever the clocks say. */
  response(count: number): string | undefined {
    const { rateMax, concurrency } = this.#options.limits;
    const max = Math.min(rateMax || Number.POSITIVE_INFINITY, concurrency || Number.POSITIVE_INFINITY);
    return this.isOver || count <= max ? undefined : `is one of ${count} records in a response, with a limit of ${max}`;
  }

  /** To be called with each new state of a partition. */
  applied(name: string, state: ShareState | undefined): string | undefined {
    const { limits, nodes } = this.#options;
    this.#leases.set(name, sizeOf(state?.unfinished.all.filter(({ value }) => value.outcome === 'leased') ?? []));
    const leases = [...this.#leases.values()].reduce((sum, count) => sum + count, 0);
    if (leases > 0) this.#firstLeaseMs ??= this.nowMs;
    if (this.isOver || limits.concurrency === 0 || leases <= limits.concurrency) return undefined;
    const fastestRate = Math.max(...nodes.map(({ clock }) => clock.rate));
    const mayBeForgotten = (this.nowMs - this.#firstLeaseMs!) * fastestRate > SILENCE_MS;
    return mayBeForgotten ? undefined : `The share group has ${leases} leases, with a limit of ${limits.concurrency}`;
  }

  get #isDrained(): boolean {
    const groups = this.#options.nodes.flatMap(({ driver }) => [...(driver?.all() ?? [])]);
    return groups.every(({ role, lastIndex, appliedIndex }) => role !== 'leader' || appliedIndex === lastIndex);
  }

  get #isPausedEverywhere(): boolean {
    return this.#options.nodes.every(
      (node) => imageOf(node)?.groupConfigs.get(QUEUE_GROUP)?.get('share.delivery.paused') === 'true',
    );
  }
}
