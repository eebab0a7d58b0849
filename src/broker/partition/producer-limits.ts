/** Keeps what a partition remembers of producers bounded: its leader has those forgotten that were idle for too long, and the longest unused ones when there are too many. */
import type { RaftGroup } from '../../raft/raft-group.ts';
import type { Clock } from '../../std/environment.ts';
import { encodeExpireProducers } from './partition-command.ts';
import type { PartitionStateMachine } from './partition-state-machine.ts';
import { TRANSACTIONS_FEATURE_LEVEL } from './transaction.ts';
import { encodeForgetProducers } from './transactions/transaction-command.ts';

/** Producers a partition remembers before the longest unused quarter is forgotten. */
const PRODUCERS_SOFT_MAX = 8_000;
/** Above this, batches of unknown producers are refused until the others are forgotten. */
const PRODUCERS_MAX = 10_000;
/** How long a new leader waits for producers before it takes any for idle. */
const PRODUCERS_RETURN_MS = 5 * 60_000;

export interface ProducerLimitsOptions {
  readonly group: RaftGroup;
  readonly machine: Pick<PartitionStateMachine, 'producers' | 'appliedIndex'>;
  readonly clock: Clock;
  /** producer.id.expiration.ms */
  readonly expirationMs: number;
  readonly featureLevel: () => number;
  /** Of the next command; undefined while it is in doubt. */
  readonly nextTimeMs: () => number | undefined;
}

export class ProducerLimits {
  readonly #options: ProducerLimitsOptions;
  /** The term that this broker leads in, and since when it does its housekeeping. */
  #led = { term: -1, sinceMs: 0 };
  #isForgetting = false;

  constructor(options: ProducerLimitsOptions) {
    this.#options = options;
  }

  /** For a leader. `nowMs` undefined: nobody knows who was idle. */
  maintain(nowMs: number | undefined): void {
    const { group, machine, clock, expirationMs } = this.#options;
    const atMs = clock.monotonicMs();
    const { currentTerm } = group;
    if (this.#led.term !== currentTerm) this.#led = { term: currentTerm, sinceMs: atMs };
    // A producer that had no leader to talk to was not idle, and may still repeat what was not answered.
    const isNew = atMs - this.#led.sinceMs < Math.min(PRODUCERS_RETURN_MS, expirationMs);
    if (nowMs === undefined || isNew) return;
    const beforeMs = nowMs - expirationMs;
    if (machine.producers.hasIdle(beforeMs)) this.#forget(beforeMs, 0);
  }

  /** False if there is no room for one more. */
  hasRoomFor(producerId: number): boolean {
    const { producers } = this.#options.machine;
    if (producerId === -1 || producers.count < PRODUCERS_SOFT_MAX || producers.has(producerId)) return true;
    this.makeRoom();
    return producers.count < PRODUCERS_MAX;
  }

  /** Has the longest unused ones forgotten if there are many. */
  makeRoom(): void {
    const { group, machine } = this.#options;
    if (machine.producers.count < PRODUCERS_SOFT_MAX || !group.isReady || this.#isForgetting) return;
    this.#forget(0, machine.producers.evictionOffset(PRODUCERS_SOFT_MAX / 4));
  }

  #forget(beforeMs: number, beforeOffset: number): void {
    if (this.#isForgetting) return;
    this.#isForgetting = true;
    const { group, machine, featureLevel, nextTimeMs } = this.#options;
    const timeMs = nextTimeMs() ?? -1;
    const command =
      featureLevel() < TRANSACTIONS_FEATURE_LEVEL
        ? encodeExpireProducers(timeMs, beforeMs, beforeOffset)
        : encodeForgetProducers(timeMs, { beforeMs, beforeOffset, appliedIndex: machine.appliedIndex });
    group.propose([command], () => {
      this.#isForgetting = false;
    });
  }
}
