/** A broker's group coordinator, with one shard for each partition of `__consumer_offsets`. */

import { DeletionTime } from '../../broker/cluster/time/deletion-time.ts';
import { consumerGroupTimes } from '../../broker/config/group-config.ts';
import type { CoordinatorCore, StrandedClient } from '../../broker/coordinator/coordinator.ts';
import { Coordinator, GROUP_KEY_TYPE } from '../../broker/coordinator/coordinator.ts';
import { replicatedLog } from '../../broker/coordinator/coordinator-log.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { GROUP } from '../../broker/security/rights.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import type { BrokerId } from '../../std/brands.ts';
import { LEVEL, needsLevel } from '../../std/feature-level.ts';
import { ConsumerOffsetsExtension } from './consumer-offsets-extension.ts';
import { type GroupConfig, groupConfigOf } from './group-config.ts';
import { GroupShard } from './group-shard.ts';
import { GroupTransactions } from './group-transactions.ts';
import { mayBeDeleted } from './may-be-deleted.ts';
import { refuseShareGroup, type Verdict } from './share/refuse-share-group.ts';
import type { ShareGroups } from './share/share-groups.ts';
import { ShareOffsets } from './share/share-offsets.ts';

const REFRESH_TIMEOUT_MS = 2000;

/** A committed offset, for the lag metric. */
export interface CommittedPosition {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
  readonly committedOffset: number;
  /** From the local replica, if there is one. */
  readonly highWatermark: number | undefined;
}

export class GroupCoordinator extends Coordinator<ConsumerOffsetsExtension, GroupShard> {
  readonly config: GroupConfig;
  readonly shareOffsets: ShareOffsets;

  constructor(core: CoordinatorCore) {
    const { config } = core;
    super(core, {
      topic: CONSUMER_OFFSETS_TOPIC,
      partitionCount: config['offsets.topic.num.partitions'],
      replicationFactor: 'offsets.topic.replication.factor',
      keyType: GROUP_KEY_TYPE,
      right: GROUP.describe,
      expiryIntervalMs: config['offsets.retention.check.interval.ms'],
    });
    this.config = groupConfigOf(config);
    this.shareOffsets = new ShareOffsets(core.cluster);
  }

  /** Why the cluster cannot have KIP-848 groups yet, if it cannot. */
  get consumerObstacle(): string | undefined {
    const { featureLevel } = this.core.cluster.image;
    if (featureLevel >= LEVEL.consumerGroups) return undefined;
    return needsLevel('group.protocol=consumer', LEVEL.consumerGroups, featureLevel);
  }

  shareGroupsOf(groupId: string): ShareGroups | Verdict {
    const shard = this.shardOf(groupId);
    return (
      refuseShareGroup(groupId, this.core.cluster.image) ??
      (typeof shard === 'number' ? { errorCode: shard } : shard.shares)
    );
  }

  protected createExtension(): ConsumerOffsetsExtension {
    return new ConsumerOffsetsExtension();
  }

  protected createShard(partition: Partition, { state }: ConsumerOffsetsExtension): GroupShard {
    const { cluster, config, environment, log, time } = this.core;
    const deletionTime = new DeletionTime(() => time.agreedMs(), environment.clock);
    return new GroupShard({
      log: replicatedLog(partition),
      transactions: new GroupTransactions(partition),
      state,
      environment,
      config: this.config,
      deletionTimeMs: () => deletionTime.next(),
      stampMs: () => time.stampNowMs(),
      image: () => cluster.image,
      timesOf: (groupId) => consumerGroupTimes(groupId, cluster.image, config),
      events: log,
      onMemberFound: () => this.onClientFound(),
      mayBeDeleted: (partition) => mayBeDeleted(this.core, partition),
      refreshTopics: () => this.refreshTopics(),
    });
  }

  protected expire(): void {
    for (const shard of this.shards()) {
      shard.offsets.expire();
      shard.shares.expire();
    }
  }

  override awaitsMember(groupId: string, memberId: string): boolean {
    const shard = this.shardOf(groupId);
    return typeof shard !== 'number' && shard.availability() === ErrorCode.NONE && shard.unheard.has(groupId, memberId);
  }

  override strandedClients(isGone: (broker: BrokerId) => boolean): StrandedClient[] {
    const stranded: StrandedClient[][] = [];
    for (const [partition, shard] of this.shardsByPartition()) {
      if (shard.unheard.isEmpty || shard.availability() !== ErrorCode.NONE) continue;
      if (this.mayHaveLostLeader(partition, isGone)) stranded.push(shard.unheard.list());
    }
    return stranded.flat();
  }

  /** Undefined if the topic or partition does not exist. */
  topicIdOf(topic: string, partition: number): string | undefined {
    const image = this.core.cluster.image.topics.get(topic);
    return image !== undefined && partition >= 0 && partition < image.partitions.length ? image.topicId : undefined;
  }

  topicNameOf(topicId: string): string | undefined {
    return this.core.cluster.image.topicById(topicId)?.name;
  }

  /** Catches up with the controller's metadata. Returns false on timeout. */
  refreshTopics(): Promise<boolean> {
    return this.core.cluster.refresh(REFRESH_TIMEOUT_MS);
  }

  /**
   * The committed offsets of the groups that this broker coordinates. Groups without a coordinator are reported by
   * every replica, so that their metrics survive the loss of a quorum.
   */
  *positions(): Generator<CommittedPosition> {
    for (const [partition, shard] of this.shardsByPartition()) {
      if (shard.availability() !== ErrorCode.NONE && !this.#isLeaderless(partition)) continue;
      for (const { groupId, topic, partition, value } of shard.offsets.committed()) {
        // Skip offsets of a deleted topic, even if its name is in use again.
        if (this.topicIdOf(topic, partition) !== value.topicId) continue;
        const highWatermark = this.core.cluster.partition(topic, partition)?.highWatermark;
        yield { groupId, topic, partition, committedOffset: value.offset, highWatermark };
      }
    }
  }

  #isLeaderless(partition: number): boolean {
    const { cluster, raft } = this.core;
    const log = cluster.partition(CONSUMER_OFFSETS_TOPIC, partition);
    return log !== undefined && raft.leaderOf(log.groupId) === undefined;
  }
}
