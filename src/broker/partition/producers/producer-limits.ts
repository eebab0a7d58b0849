/**
 * Bounds a partition's producer state. The leader expires idle producers, and evicts the least recently used when the
 * partition, or a broker with one of its replicas, has too many. Producers that may still retry are not evicted,
 * and can take a broker's whole budget.
 */

import type { RaftGroup } from '../../../raft/raft-group.ts';
import type { Clock } from '../../../std/environment.ts';
import { clientName, type Holder, type NamedClient } from '../../limits/holders.ts';
import type { Limit } from '../../limits/limit.ts';
import type { LimitMeter } from '../../limits/limit-meter.ts';
import { RecentClients } from '../../limits/recent-clients.ts';
import { encodeEvictProducers } from '../partition-command.ts';
import type { PartitionStateMachine } from '../partition-state-machine.ts';
import { encodeForgetProducers } from '../transactions/transaction-command.ts';
import { RESTAMPING_MS } from './evicted-producers.ts';

export const PRODUCER_STATES: Limit = {
  name: 'producer-states',
  code: 'producer-limit',
  unit: 'producer states',
  per: 'broker',
  setBy: 'max.producer.states',
  cause:
    'Each new idempotent producer is remembered by every partition that it writes to, for producer.id.expiration.ms',
  consequence:
    'Idle producers are evicted, and then get INVALID_TIMESTAMP for old timestamps. The most crowded partitions reject new producers of heavy clients from 85%, and of all clients from 95%',
  remedy: 'Let applications reuse one producer, or raise max.producer.states on brokers with memory to spare',
};

/** Every checkpoint and recovery point has all producers. So above this share of the budget, idle ones are evicted. */
const IDLE_KEPT_SHARE = 0.02;
const IDLE_KEPT_MIN = 8_000;
/** A new leader waits this long before it expires any producer. */
const PRODUCERS_RETURN_MS = 5 * 60_000;
/** From this many producers on, the partition tracks their timestamps, which eviction needs. */
const PREPARED_MIN = 16;
/** Minimum idle time under this leader before eviction. Until then a retry gets the original's offset. */
export const EVICTION_IDLE_MS = 60_000;
/** Between two searches for producers to evict. */
const EVICTION_PAUSE_MS = 2_000;
/** A search visits all producers, so a large partition pauses for longer. */
const SEARCHED_PER_MS = 25;
/** A broker that is still full repeats its message within this time. */
const FULL_MS = 3_000;

export interface MeteredBudget {
  /** max.producer.states */
  readonly limit: number;
  readonly meter: Pick<LimitMeter, 'rejected' | 'evicted'>;
}

export interface ProducerLimitsOptions {
  readonly budget: MeteredBudget;
  readonly group: RaftGroup;
  readonly stateMachine: Pick<PartitionStateMachine, 'producers' | 'appliedIndex'>;
  readonly clock: Clock;
  /** producer.id.expiration.ms */
  readonly expirationMs: number;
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
  #exhaustedUntilMs = Number.NEGATIVE_INFINITY;
  #clients: RecentClients<number> | undefined;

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
    if (stateMachine.producers.hasIdle(beforeMs)) this.#forget(beforeMs);
    else if (this.#surplus() > 0) this.makeRoom();
  }

  /** Known only on a broker that has led the partition. */
  heaviestClient(): Holder | undefined {
    return this.#clients?.heaviest(this.#options.stateMachine.producers.count);
  }

  hasRoomFor(producerId: number, client: NamedClient = {}): boolean {
    const { stateMachine, budget } = this.#options;
    const { producers } = stateMachine;
    if (producerId === -1 || producers.has(producerId)) return true;
    this.makeRoom();
    if (this.#isClosedTo(client)) {
      budget.meter.rejected(clientName(client));
      return false;
    }
    if (producers.count >= PREPARED_MIN) this.#clients ??= new RecentClients();
    this.#clients?.add(producerId, client);
    return true;
  }

  /** Call when apply has rejected a batch because it may be the retry of an evicted producer. */
  noteDoubtfulBatch(client: NamedClient = {}): void {
    this.#options.budget.meter.rejected(`a batch with old timestamps from ${clientName(client)}`);
  }

  #isClosedTo(client: NamedClient): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#exhaustedUntilMs) return true;
    return nowMs < this.#fullUntilMs && this.#clients?.isHeavy(client) === true;
  }

  /** How many producers to evict, if they are idle. */
  #surplus(): number {
    const { stateMachine, budget } = this.#options;
    const { count } = stateMachine.producers;
    const keptMax = Math.max(IDLE_KEPT_MIN, budget.limit * IDLE_KEPT_SHARE);
    return count < keptMax ? 0 : count - Math.floor((keptMax * 3) / 4);
  }

  /** Evicts the least recently used producers if there are too many. */
  makeRoom(): void {
    const { group, stateMachine } = this.#options;
    const { count } = stateMachine.producers;
    if (count < PREPARED_MIN || !group.isReady || this.#isForgetting) return;
    this.#evict(this.#surplus());
  }

  /**
   * Called for a replica's broker that is near its producer limit. While it `isFull`, the unknown producers of heavy
   * clients wait. If it also has room for none, those of all clients do.
   */
  shrinkTo(count: number, isFull: boolean): void {
    const { group, stateMachine, clock, budget } = this.#options;
    if (!group.isReady) return;
    if (isFull) this.#fullUntilMs = clock.monotonicMs() + FULL_MS;
    if (isFull && count === 0) this.#exhaustedUntilMs = this.#fullUntilMs;
    if (!this.#isForgetting) this.#evict(stateMachine.producers.count - count, budget.meter);
  }

  #evict(count: number, meter?: MeteredBudget['meter']): void {
    const { stateMachine, clock, nextTimeMs, ledMs } = this.#options;
    const { producers, appliedIndex } = stateMachine;
    if (producers.highestEvictedId === undefined) {
      // kafkajs producers that wrote before timestamps were tracked lack the grace period that protects retries.
      if (producers.hasDigests()) this.#searchesAtMs = clock.monotonicMs() + RESTAMPING_MS;
      return this.#propose(encodeEvictProducers(nextTimeMs() ?? -1, 0, 0));
    }
    if (count <= 0 || ledMs() < EVICTION_IDLE_MS || clock.monotonicMs() < this.#searchesAtMs) return;
    this.#searchesAtMs = clock.monotonicMs() + Math.max(EVICTION_PAUSE_MS, producers.count / SEARCHED_PER_MS);
    const timeMs = nextTimeMs() ?? -1;
    const beforeMs = producers.evictionTime(count, timeMs - EVICTION_IDLE_MS, appliedIndex);
    if (beforeMs === undefined) return;
    const { evictions } = producers;
    this.#propose(encodeEvictProducers(timeMs, beforeMs, appliedIndex), () =>
      meter?.evicted(producers.evictions - evictions),
    );
  }

  #forget(beforeMs: number): void {
    if (this.#isForgetting) return;
    const { stateMachine, nextTimeMs } = this.#options;
    const { appliedIndex } = stateMachine;
    this.#propose(encodeForgetProducers(nextTimeMs() ?? -1, { beforeMs, beforeOffset: 0, appliedIndex }));
  }

  #propose(command: Uint8Array, done?: () => void): void {
    this.#isForgetting = true;
    this.#options.group.propose([command], () => {
      this.#isForgetting = false;
      done?.();
    });
  }
}
