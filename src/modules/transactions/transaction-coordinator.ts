/**
 * A broker's transaction coordinator: one shard for each partition of `__transaction_state`, and the requests between
 * coordinators and partition leaders.
 */

import type { Cluster } from '../../broker/cluster/cluster.ts';
import { DeletionTime } from '../../broker/cluster/time/deletion-time.ts';
import type { CoordinatorCore } from '../../broker/coordinator/coordinator.ts';
import { Coordinator } from '../../broker/coordinator/coordinator.ts';
import { replicatedLog } from '../../broker/coordinator/coordinator-log.ts';
import { fullest, LimitMeter, type Usage } from '../../broker/limits/limit-meter.ts';
import { Partition } from '../../broker/partition/partition.ts';
import type { AskTransaction, TransactionLookup, TransactionLookupResult } from '../../broker/partition/transaction.ts';
import { TRANSACTIONAL_ID } from '../../broker/security/rights.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { ConnectionOrder } from './connection-order.ts';
import { CoordinatorClient } from './coordinator-client.ts';
import { ForcedAborts } from './forced-aborts.ts';
import { receiveMarkers } from './marker-receiver.ts';
import { MarkerSender } from './marker-sender.ts';
import type { TransactionPartition } from './transaction-command.ts';
import { encodeTransactionCommand } from './transaction-command.ts';
import type { TransactionOutcomes } from './transaction-endings.ts';
import { TransactionExtension } from './transaction-extension.ts';
import { TRANSACTIONAL_IDS } from './transaction-limits.ts';
import { JOIN } from './transaction-messages.ts';
import { type TransactionConfig, TransactionShard } from './transaction-shard.ts';
import type { TransactionalId } from './transactional-id.ts';
import { serveCommitHolds } from './without-commits.ts';

const PRODUCER_ID_TIMEOUT_MS = 1_000;

export interface UnfinishedTransaction extends TransactionalId {
  readonly ageMs: number;
  /** For an ending transaction, the time since its decision. */
  readonly unchangedMs: number;
}

export class TransactionCoordinator extends Coordinator<TransactionExtension, TransactionShard> {
  readonly outcomes: TransactionOutcomes = { committed: 0, aborted: 0, timed_out: 0 };
  readonly config: TransactionConfig;
  readonly idMeter: LimitMeter;
  readonly markers: MarkerSender;
  /** Tracked separately, because clients have different connections to transaction and group coordinators. */
  readonly connections: ConnectionOrder;
  readonly groupConnections: ConnectionOrder;
  /** For the partitions that this broker leads. */
  readonly ask: AskTransaction;
  readonly forcedAborts: Pick<ForcedAborts, 'abort'>;
  readonly #deletionTime: DeletionTime;

  constructor(core: CoordinatorCore) {
    const { cluster, raft, config, environment, time, log } = core;
    const { clock, timers } = environment;
    super(core, {
      topic: TRANSACTION_STATE_TOPIC,
      partitionCount: config['transaction.state.log.num.partitions'],
      replicationFactor: 'transaction.state.log.replication.factor',
      keyType: 1,
      right: TRANSACTIONAL_ID.describe,
      expiryIntervalMs: config['transaction.remove.expired.transaction.cleanup.interval.ms'],
      // Without its last entries, a coordinator would mistake a producer's next commit for a retry.
      afterLoss: encodeTransactionCommand({ kind: 'fenceAll' }),
    });
    this.config = {
      timeoutMaxMs: config['transaction.max.timeout.ms'],
      settleWaitMs: config['transaction.settle.wait.ms'],
      idExpirationMs: config['transactional.id.expiration.ms'],
    };
    this.idMeter = new LimitMeter(TRANSACTIONAL_IDS, clock, () => fullest(this.#idUsages()));
    this.#deletionTime = new DeletionTime(() => time.agreedMs(), clock);
    this.connections = new ConnectionOrder(config['transaction.connection.order.enable'], clock);
    this.groupConnections = new ConnectionOrder(config['transaction.connection.order.enable'], clock);
    this.markers = new MarkerSender({ cluster, raft: cluster.routes, timers, log });
    this.ask = new CoordinatorClient({ raft: cluster.routes, timers, coordinatorOf: (id) => this.leaderOf(id) }).ask;
    this.forcedAborts = new ForcedAborts({ cluster, raft, shards: this.shardsByPartition() });
    serveCommitHolds(raft, this.shardsByPartition());
    JOIN.serve(raft, (lookups) => this.#answer(lookups));
    receiveMarkers({ raft, timers, partitionOf: (place) => replicaOf(cluster, place) });
  }

  nowMs(): number {
    return this.core.time.stampNowMs();
  }

  protected createExtension(): TransactionExtension {
    return new TransactionExtension();
  }

  protected createShard(partition: Partition, extension: TransactionExtension): TransactionShard {
    const { cluster, environment, time } = this.core;
    const shard = new TransactionShard({
      log: replicatedLog(partition),
      state: extension.state,
      environment,
      config: this.config,
      markers: this.markers,
      outcomes: this.outcomes,
      idMeter: this.idMeter,
      newProducerId: () => cluster.allocateProducerId(PRODUCER_ID_TIMEOUT_MS),
      stampMs: () => time.stampNowMs(),
      agreedMs: () => time.agreedMs(),
    });
    extension.onApplied = (transactionalId) => shard.applied(transactionalId);
    return shard;
  }

  protected expire(): void {
    const nowMs = this.#deletionTime.next();
    if (nowMs !== undefined) for (const shard of this.shards()) shard.expire(nowMs);
  }

  /** Transactions that this broker coordinates, and that are open or ending. */
  unfinished(): UnfinishedTransaction[] {
    const nowMs = this.nowMs();
    const all = [...this.shards()].flatMap((shard) => shard.unfinished());
    return all.map((each) => ({ ...each, ageMs: nowMs - each.startedMs, unchangedMs: nowMs - each.touchedMs }));
  }

  *#idUsages(): Generator<Usage> {
    for (const [partition, shard] of this.shardsByPartition()) {
      if (shard.availability() !== ErrorCode.NONE) continue;
      yield { ...shard.idUsage(), subject: `Partition ${partition} of ${TRANSACTION_STATE_TOPIC}` };
    }
  }

  #answer(questions: readonly TransactionLookup[]): Promise<TransactionLookupResult[]> {
    const answers = new Map<TransactionLookup, Promise<TransactionLookupResult>>();
    const byProducer = Map.groupBy(
      questions,
      (each) => `${each.producerId} ${each.producerEpoch} ${each.transactionalId}`,
    );
    for (const own of byProducer.values()) {
      const shard = this.shardOf(own[0]!.transactionalId);
      if (typeof shard === 'number') continue;
      for (const [at, answer] of shard.partitionAnswers.answer(own).entries()) answers.set(own[at]!, answer);
    }
    return Promise.all(questions.map((question) => answers.get(question) ?? ({ kind: 'busy' } as const)));
  }
}

function replicaOf(cluster: Cluster, { topicId, partition }: TransactionPartition): Partition | undefined {
  const topic = cluster.image.topicById(topicId);
  const log = topic && cluster.partition(topic.name, partition);
  // The replica may belong to a deleted topic with the same name.
  return log instanceof Partition && log.topicId === topicId ? log : undefined;
}
