/** The transaction coordinator of one broker: the shard of each transactional id that it coordinates, by partition of `__transaction_state`, and its word with the partitions of all brokers. */

import type { Cluster } from '../../broker/cluster/cluster.ts';
import { CoordinatorLocator, type LocatedCoordinator } from '../../broker/coordinator/coordinator-locator.ts';
import type { AskTransaction, TransactionAnswer, TransactionQuestion } from '../../broker/partition/transaction.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { groupBy } from '../../std/group-by.ts';
import type { Log } from '../../std/log.ts';
import { ConnectionOrder } from './connection-order.ts';
import { CoordinatorQuestions } from './coordinator-questions.ts';
import { MarkerSender } from './marker-sender.ts';
import type { TransactionOutcomes } from './transaction-endings.ts';
import { decodeQuestions, encodeAnswers, JOIN_SERVICE } from './transaction-messages.ts';
import type { TransactionConfig, TransactionShard } from './transaction-shard.ts';
import type { TransactionalId } from './transactional-id.ts';
import { serveCommitHolds } from './without-commits.ts';

export interface TransactionCoordinatorOptions {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly timers: Timers;
  readonly log: Log;
  readonly config: TransactionConfig;
  /** transaction.remove.expired.transaction.cleanup.interval.ms */
  readonly expiryIntervalMs: number;
  /** transaction.connection.order.enable */
  readonly keepsConnectionOrder: boolean;
  /** Creates `__transaction_state` if it does not exist yet; NONE once it does. */
  readonly ensureTopic: () => Promise<ErrorCode>;
  /** What changes are stamped with. */
  readonly stampMs: () => number;
  /** Asked once a round of expiry; undefined: then nothing expires. */
  readonly deletionTimeMs: () => number | undefined;
}

export interface UnfinishedTransaction extends TransactionalId {
  readonly ageMs: number;
  /** Of one that is ending: since its decision. */
  readonly unchangedMs: number;
}

export class TransactionCoordinator {
  readonly outcomes: TransactionOutcomes = { committed: 0, aborted: 0, timed_out: 0 };
  readonly config: TransactionConfig;
  readonly markers: MarkerSender;
  /** Of requests to the coordinators of transactions, and to those of groups: clients keep connections for each. */
  readonly connections: ConnectionOrder;
  readonly groupConnections: ConnectionOrder;
  /** For the partitions that this broker leads. */
  readonly ask: AskTransaction;
  readonly #options: TransactionCoordinatorOptions;
  readonly #locator: CoordinatorLocator;
  readonly #shards = new Map<number, TransactionShard>();
  #expiryTimer: TimerHandle | undefined;

  constructor(options: TransactionCoordinatorOptions) {
    const { raft, timers } = options;
    this.#options = options;
    this.config = options.config;
    this.#locator = new CoordinatorLocator({ ...options, topic: TRANSACTION_STATE_TOPIC });
    this.connections = new ConnectionOrder(options.keepsConnectionOrder);
    this.groupConnections = new ConnectionOrder(options.keepsConnectionOrder);
    this.markers = new MarkerSender(options);
    this.ask = new CoordinatorQuestions({
      raft,
      timers,
      coordinatorOf: (transactionalId) => this.#locator.leaderOf(transactionalId),
    }).ask;
    serveCommitHolds(raft, this.#shards);
    raft.serve(JOIN_SERVICE, async (_, payload) => encodeAnswers(await this.#answer(decodeQuestions(payload))));
  }

  /** Whether all brokers know transactions. */
  get isEnabled(): boolean {
    return this.#options.cluster.image.featureLevel >= LEVEL.transactions;
  }

  nowMs(): number {
    return this.#options.stampMs();
  }

  start(): void {
    this.#expiryTimer = this.#options.timers.after(this.#options.expiryIntervalMs, () => {
      const nowMs = this.#options.deletionTimeMs();
      if (nowMs !== undefined) for (const shard of this.#shards.values()) shard.expire(nowMs);
      this.start();
    });
  }

  stop(): void {
    this.#expiryTimer?.cancel();
  }

  /** Registers the local replica of a `__transaction_state` partition. */
  addShard(partition: number, shard: TransactionShard): void {
    this.#shards.set(partition, shard);
  }

  removeShard(partition: number): void {
    this.#shards.get(partition)?.resign();
    this.#shards.delete(partition);
  }

  /** The shard that answers for a transactional id here, or NOT_COORDINATOR. Whether it may answer now it says itself. */
  shardOf(transactionalId: string): TransactionShard | ErrorCode {
    if (!this.isEnabled) return ErrorCode.UNSUPPORTED_VERSION;
    return this.#shards.get(this.#locator.partitionOf(transactionalId) ?? -1) ?? ErrorCode.NOT_COORDINATOR;
  }

  /** Shards that have a replica here, whether it leads or not. */
  shardsByPartition(): ReadonlyMap<number, TransactionShard> {
    return this.#shards;
  }

  shards(): Iterable<TransactionShard> {
    return this.#shards.values();
  }

  /** The broker that coordinates a transactional id; creates the topic on first use. */
  locate(transactionalId: string, listener: string): Promise<LocatedCoordinator | ErrorCode> {
    return this.#locator.locate(transactionalId, listener);
  }

  /** Transactions that this broker coordinates, and that are open or ending. */
  unfinished(): UnfinishedTransaction[] {
    const nowMs = this.nowMs();
    const all = [...this.#shards.values()].flatMap((shard) => shard.unfinished());
    return all.map((each) => ({ ...each, ageMs: nowMs - each.startedMs, unchangedMs: nowMs - each.touchedMs }));
  }

  #answer(questions: readonly TransactionQuestion[]): Promise<TransactionAnswer[]> {
    const answers = new Map<TransactionQuestion, Promise<TransactionAnswer>>();
    const byProducer = groupBy(questions, (each) => `${each.producerId} ${each.producerEpoch} ${each.transactionalId}`);
    for (const own of byProducer.values()) {
      const shard = this.shardOf(own[0]!.transactionalId);
      if (typeof shard === 'number') continue;
      for (const [at, answer] of shard.partitionAnswers.answer(own).entries()) answers.set(own[at]!, answer);
    }
    return Promise.all(questions.map((question) => answers.get(question) ?? ({ kind: 'busy' } as const)));
  }
}
