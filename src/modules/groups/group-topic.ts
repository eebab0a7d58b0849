/** Puts the group coordinator on the partitions of `__consumer_offsets`: one shard on each that has a replica here. */
import type { ClusterTime } from '../../broker/cluster/cluster-time.ts';
import { DeletionTime } from '../../broker/cluster/deletion-time.ts';
import type { MetadataImage } from '../../broker/cluster/metadata-image.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { CoordinatedTopic } from '../../broker/replicas/partitions.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import type { Environment } from '../../std/environment.ts';
import { ConsumerOffsetsExtension } from './consumer-offsets-extension.ts';
import type { GroupCoordinator } from './group-coordinator.ts';
import { GroupShard } from './group-shard.ts';
import { GroupTransactions } from './group-transactions.ts';

export interface GroupTopicOptions {
  readonly coordinator: GroupCoordinator;
  readonly environment: Environment;
  readonly time: ClusterTime;
  image(): MetadataImage;
}

export function groupTopic(options: GroupTopicOptions): CoordinatedTopic {
  return {
    name: CONSUMER_OFFSETS_TOPIC,
    createPartition: () => {
      const extension = new ConsumerOffsetsExtension();
      return { extension, opened: (log) => addShard(options, log, extension) };
    },
    closed: (partition) => options.coordinator.removeShard(partition),
  };
}

function addShard(options: GroupTopicOptions, log: Partition, extension: ConsumerOffsetsExtension): void {
  const { coordinator, environment, time, image } = options;
  const deletionTime = new DeletionTime(() => time.agreedMs(), environment.clock);
  const shard = new GroupShard({
    log: {
      get isLeader() {
        return log.isLeader;
      },
      get isReady() {
        return log.isReady;
      },
      propose: (command, done) => log.proposeExtension([command], done),
      readBarrier: (done) => log.group.readBarrier(done),
    },
    transactions: new GroupTransactions(log),
    state: extension.state,
    environment,
    config: coordinator.config,
    deletionTimeMs: () => deletionTime.next(),
    stampMs: () => time.stampNowMs(),
    topicIdOf: (topic) => image().topics.get(topic)?.topicId,
    refreshTopics: () => coordinator.refreshTopics(),
  });
  extension.onLeadershipChanged = () => shard.leadershipChanged();
  coordinator.addShard(log.partition, shard);
  shard.leadershipChanged();
}
