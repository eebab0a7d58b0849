/** Keeps what a partition remembers of producers bounded: its leader has those forgotten that were idle for too long, and the longest unused ones when there are too many, here or on a broker with a replica. */
import type { RaftGroup } from '../../raft/raft-group.ts';
import type { Clock } from '../../std/environment.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { RESTAMPING_MS } from './evicted-producers.ts';
import { encodeEvictProducers, encodeExpireProducers } from './partition-command.ts';
import type { PartitionStateMachine } from './partition-state-machine.ts';
import { encodeForgetProducers } from './transactions/transaction-command.ts';

/** Producers a partition remembers before the longest unused quarter is forgotten. */
const PRODUCERS_SOFT_MAX = 8_000;
/** Above this, batches of unknown producers are refused until the others are forgotten. */
const PRODUCERS_MAX = 10_000;
/** How long a new leader waits for producers before it takes any for idle. */
const PRODUCERS_RETURN_MS = 5 * 60_000;
/** From so many producers on, a partition notes their timestamps, which eviction needs. */
const PREPARED_MIN = 16;
/** A producer is not evicted before it was idle so long under this leader: until then its retry gets the original's answer, not an error. */
export const EVICTION_IDLE_MS = 60_000;
/** Between two searches for producers to evict. */
const EVICTION_PAUSE_MS = 2_000;
/** A full broker says so again before this is over. */
const FULL_MS = 3_000;

export interface ProducerLimitsOptions {
  readonly group: RaftGroup;
  readonly machine: Pick<PartitionStateMachine, 'producers' | 'appliedIndex'>;
  readonly clock: Clock;
  /** producer.id.expiration.ms */
  readonly expirationMs: number;
  readonly featureLevel: () => number;
  /** Of the next command; undefined while it is in doubt. */
  readonly nextTimeMs: () => number | undefined;
  /** For how long this broker has led. */
  readonly ledMs: () => number;
}

export class ProducerLimits {
  readonly #options: ProducerLimitsOptions;
  /** The term that this broker leads in, and since when it does its housekeeping. */
  #led = { term: -1, sinceMs: 0 };
  #isForgetting = false;
  #searchesAtMs = Number.NEGATIVE_INFINITY;
  #fullUntilMs = Number.NEGATIVE_INFINITY;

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
    const { machine, clock } = this.#options;
    const { producers } = machine;
    if (producerId === -1 || producers.has(producerId)) return true;
    this.makeRoom();
    return producers.count < PRODUCERS_MAX && clock.monotonicMs() >= this.#fullUntilMs;
  }

  /** Has the longest unused ones forgotten if there are many. */
  makeRoom(): void {
    const { group, machine, featureLevel } = this.#options;
    const { count } = machine.producers;
    if (count < PREPARED_MIN || !group.isReady || this.#isForgetting) return;
    const isMany = count >= PRODUCERS_SOFT_MAX;
    if (featureLevel() >= LEVEL.producerEviction) this.#evict(isMany ? PRODUCERS_SOFT_MAX / 4 : 0);
    else if (isMany) this.#forget(0, machine.producers.evictionOffset(PRODUCERS_SOFT_MAX / 4));
  }

  /** A broker with a replica is short of memory for producers. While it `isFull`, unknown producers have to wait. */
  shrinkTo(count: number, isFull: boolean): void {
    const { group, machine, clock, featureLevel } = this.#options;
    if (!group.isReady || featureLevel() < LEVEL.producerEviction) return;
    if (isFull) this.#fullUntilMs = clock.monotonicMs() + FULL_MS;
    if (!this.#isForgetting) this.#evict(machine.producers.count - count);
  }

  #evict(count: number): void {
    const { machine, clock, nextTimeMs, ledMs } = this.#options;
    const { producers, appliedIndex } = machine;
    if (producers.highestEvictedId === undefined) {
      // kafkajs producers that wrote before the partition was prepared did not get the time that protects their retries.
      if (producers.hasDigests()) this.#searchesAtMs = clock.monotonicMs() + RESTAMPING_MS;
      return this.#propose(encodeEvictProducers(nextTimeMs() ?? -1, 0, 0));
    }
    if (count <= 0 || ledMs() < EVICTION_IDLE_MS || clock.monotonicMs() < this.#searchesAtMs) return;
    this.#searchesAtMs = clock.monotonicMs() + EVICTION_PAUSE_MS;
    const timeMs = nextTimeMs() ?? -1;
    const beforeMs = producers.evictionTime(count, timeMs - EVICTION_IDLE_MS, appliedIndex);
    if (beforeMs !== undefined) this.#propose(encodeEvictProducers(timeMs, beforeMs, appliedIndex));
  }

  #forget(beforeMs: number, beforeOffset: number): void {
    if (this.#isForgetting) return;
    const { machine, featureLevel, nextTimeMs } = this.#options;
    const timeMs = nextTimeMs() ?? -1;
    const command =
      featureLevel() < LEVEL.transactions
        ? encodeExpireProducers(timeMs, beforeMs, beforeOffset)
        : encodeForgetProducers(timeMs, { beforeMs, beforeOffset, appliedIndex: machine.appliedIndex });
    this.#propose(command);
  }

  #propose(command: Uint8Array): void {
    this.#isForgetting = true;
    this.#options.group.propose([command], () => {
      this.#isForgetting = false;
    });
  }
}
