/**
 * Bounds a partition's producer state. The leader expires idle producers, and evicts the least recently used when the
 * partition, or a broker with one of its replicas, has too many.
 */
import type { RaftGroup } from '../../../raft/raft-group.ts';
import type { Clock } from '../../../std/environment.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import { encodeEvictProducers, encodeExpireProducers } from '../partition-command.ts';
import type { PartitionStateMachine } from '../partition-state-machine.ts';
import { encodeForgetProducers } from '../transactions/transaction-command.ts';
import { RESTAMPING_MS } from './evicted-producers.ts';

/** At this many producers, the least recently used quarter is evicted. */
const PRODUCERS_SOFT_MAX = 8_000;
/** At this many producers, unknown producers are rejected. */
const PRODUCERS_MAX = 10_000;
/** A new leader waits this long before it expires any producer. */
const PRODUCERS_RETURN_MS = 5 * 60_000;
/** From this many producers on, the partition tracks their timestamps, which eviction needs. */
const PREPARED_MIN = 16;
/** Minimum idle time under this leader before eviction. Until then a retry gets the original's offset. */
export const EVICTION_IDLE_MS = 60_000;
/** Between two searches for producers to evict. */
const EVICTION_PAUSE_MS = 2_000;
/** A broker that is still full repeats its message within this time. */
const FULL_MS = 3_000;

export interface ProducerLimitsOptions {
  readonly group: RaftGroup;
  readonly stateMachine: Pick<PartitionStateMachine, 'producers' | 'appliedIndex'>;
  readonly clock: Clock;
  /** producer.id.expiration.ms */
  readonly expirationMs: number;
  readonly featureLevel: () => number;
  /** The time for the next command. Undefined while the time is uncertain. */
  readonly nextTimeMs: () => number | undefined;
  /** For how long this broker has led. */
  readonly ledMs: () => number;
}

export class ProducerLimits {
  readonly #options: ProducerLimitsOptions;
  /** When housekeeping first ran in the current term. */
  #led = { term: -1, sinceMs: 0 };
  #isForgetting = false;
  #searchesAtMs = Number.NEGATIVE_INFINITY;
  #fullUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: ProducerLimitsOptions) {
    this.#options = options;
  }

  /** Call on the leader only. If `nowMs` is undefined, no producer expires. */
  maintain(nowMs: number | undefined): void {
    const { group, stateMachine, clock, expirationMs } = this.#options;
    const atMs = clock.monotonicMs();
    const { currentTerm } = group;
    if (this.#led.term !== currentTerm) this.#led = { term: currentTerm, sinceMs: atMs };
    // A producer that had no leader was not idle, and may still retry.
    const isNew = atMs - this.#led.sinceMs < Math.min(PRODUCERS_RETURN_MS, expirationMs);
    if (nowMs === undefined || isNew) return;
    const beforeMs = nowMs - expirationMs;
    if (stateMachine.producers.hasIdle(beforeMs)) this.#forget(beforeMs, 0);
  }

  hasRoomFor(producerId: number): boolean {
    const { stateMachine, clock } = this.#options;
    const { producers } = stateMachine;
    if (producerId === -1 || producers.has(producerId)) return true;
    this.makeRoom();
    return producers.count < PRODUCERS_MAX && clock.monotonicMs() >= this.#fullUntilMs;
  }

  /** Evicts the least recently used producers if there are too many. */
  makeRoom(): void {
    const { group, stateMachine, featureLevel } = this.#options;
    const { count } = stateMachine.producers;
    if (count < PREPARED_MIN || !group.isReady || this.#isForgetting) return;
    const isMany = count >= PRODUCERS_SOFT_MAX;
    if (featureLevel() >= LEVEL.producerEviction) this.#evict(isMany ? PRODUCERS_SOFT_MAX / 4 : 0);
    else if (isMany) this.#forget(0, stateMachine.producers.evictionOffset(PRODUCERS_SOFT_MAX / 4));
  }

  /** Called for a replica's broker that is near its producer limit. While it `isFull`, unknown producers wait. */
  shrinkTo(count: number, isFull: boolean): void {
    const { group, stateMachine, clock, featureLevel } = this.#options;
    if (!group.isReady || featureLevel() < LEVEL.producerEviction) return;
    if (isFull) this.#fullUntilMs = clock.monotonicMs() + FULL_MS;
    if (!this.#isForgetting) this.#evict(stateMachine.producers.count - count);
  }

  #evict(count: number): void {
    const { stateMachine, clock, nextTimeMs, ledMs } = this.#options;
    const { producers, appliedIndex } = stateMachine;
    if (producers.highestEvictedId === undefined) {
      // kafkajs producers that wrote before timestamps were tracked lack the grace period that protects retries.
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
    const { stateMachine, featureLevel, nextTimeMs } = this.#options;
    const timeMs = nextTimeMs() ?? -1;
    const command =
      featureLevel() < LEVEL.transactions
        ? encodeExpireProducers(timeMs, beforeMs, beforeOffset)
        : encodeForgetProducers(timeMs, { beforeMs, beforeOffset, appliedIndex: stateMachine.appliedIndex });
    this.#propose(command);
  }

  #propose(command: Uint8Array): void {
    this.#isForgetting = true;
    this.#options.group.propose([command], () => {
      this.#isForgetting = false;
    });
  }
}
