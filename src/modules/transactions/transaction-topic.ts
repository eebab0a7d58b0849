/** The transaction coordinator of a broker, and its place on the partitions of `__transaction_state`: one shard on each that has a replica here. */
import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { ClusterTime } from '../../broker/cluster/cluster-time.ts';
import { DeletionTime } from '../../broker/cluster/deletion-time.ts';
import { InternalTopic } from '../../broker/cluster/internal-topic.ts';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { replicationFactor } from '../../broker/config/replication-factor.ts';
import { Partition } from '../../broker/partition/partition.ts';
import type { CoordinatedTopic, Partitions } from '../../broker/replicas/partitions.ts';
import { TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { Environment } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import { receiveMarkers } from './marker-receiver.ts';
import type { TransactionPartition } from './transaction-command.ts';
import { TransactionCoordinator } from './transaction-coordinator.ts';
import { TransactionExtension } from './transaction-extension.ts';
import { TransactionShard } from './transaction-shard.ts';

const TOPIC_TIMEOUT_MS = 10_000;
const PRODUCER_ID_TIMEOUT_MS = 1_000;

export interface TransactionTopicOptions {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly partitions: Partitions;
  readonly environment: Environment & { readonly log: Log };
  readonly time: ClusterTime;
  readonly config: BrokerConfig;
}

export function createTransactionCoordinator(options: TransactionTopicOptions): TransactionCoordinator {
  const { cluster, raft, partitions, environment, time, config } = options;
  const { clock, timers } = environment;
  const topic = new InternalTopic({
    cluster,
    name: TRANSACTION_STATE_TOPIC,
    partitionCount: config['transaction.state.log.num.partitions'],
    get replicationFactor() {
      return replicationFactor(config, 'transaction.state.log.replication.factor', cluster.image.brokers.size);
    },
    timeoutMs: TOPIC_TIMEOUT_MS,
  });
  const deletionTime = new DeletionTime(() => time.agreedMs(), clock);
  const coordinator = new TransactionCoordinator({
    cluster,
    raft,
    timers,
    log: environment.log,
    config: {
      timeoutMaxMs: config['transaction.max.timeout.ms'],
      settleWaitMs: config['transaction.settle.wait.ms'],
      idExpirationMs: config['transactional.id.expiration.ms'],
    },
    expiryIntervalMs: config['transaction.remove.expired.transaction.cleanup.interval.ms'],
    keepsConnectionOrder: config['transaction.connection.order.enable'],
    ensureTopic: () => topic.ensure(),
    stampMs: () => time.stampNowMs(),
    deletionTimeMs: () => deletionTime.next(),
  });
  receiveMarkers({ raft, timers, partitionOf: (place) => replicaOf(cluster, place) });
  partitions.useTransactions(coordinator.ask);
  return coordinator;
}

function replicaOf(cluster: Cluster, { topicId, partition }: TransactionPartition): Partition | undefined {
  const topic = cluster.image.topicById(topicId);
  const log = topic && cluster.partition(topic.name, partition);
  // A replica of an earlier topic of that name may still be on its way out.
  return log instanceof Partition && log.topicId === topicId ? log : undefined;
}

export function transactionTopic(
  coordinator: TransactionCoordinator,
  options: TransactionTopicOptions,
): CoordinatedTopic {
  return {
    name: TRANSACTION_STATE_TOPIC,
    createPartition: () => {
      const extension = new TransactionExtension();
      return { extension, opened: (log) => addShard(coordinator, options, log, extension) };
    },
    closed: (partition) => coordinator.removeShard(partition),
  };
}

function addShard(
  coordinator: TransactionCoordinator,
  { cluster, environment, time }: TransactionTopicOptions,
  log: Partition,
  extension: TransactionExtension,
): void {
  const shard = new TransactionShard({
    log: {
      get isLeader() {
        return log.isLeader;
      },
      get isReady() {
        return log.isReady;
      },
      get term() {
        return log.group.currentTerm;
      },
      propose: (command, done) => log.proposeExtension([command], done),
      readBarrier: (done) => log.group.readBarrier(done),
    },
    state: extension.state,
    environment,
    config: coordinator.config,
    markers: coordinator.markers,
    outcomes: coordinator.outcomes,
    newProducerId: () => cluster.allocateProducerId(PRODUCER_ID_TIMEOUT_MS),
    stampMs: () => time.stampNowMs(),
    agreedMs: () => time.agreedMs(),
  });
  extension.onLeadershipChanged = () => shard.leadershipChanged();
  extension.onApplied = (transactionalId) => shard.applied(transactionalId);
  coordinator.addShard(log.partition, shard);
  shard.leadershipChanged();
}
