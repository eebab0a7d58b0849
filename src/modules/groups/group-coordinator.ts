/** A broker's group coordinator, with one shard for each partition of `__consumer_offsets`. */

import { DeletionTime } from '../../broker/cluster/time/deletion-time.ts';
import { consumerGroupTimes } from '../../broker/config/group-config.ts';
import type { CoordinatorCore, StrandedClient } from '../../broker/coordinator/coordinator.ts';
import { Coordinator, GROUP_KEY_TYPE } from '../../broker/coordinator/coordinator.ts';
import { replicatedLog } from '../../broker/coordinator/coordinator-log.ts';
import { clientName, type NamedClient } from '../../broker/limits/holders.ts';
import { LimitMeter } from '../../broker/limits/limit-meter.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { GROUP } from '../../broker/security/rights.ts';
import { shortened } from '../../broker/security/shortened.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import type { BrokerId } from '../../std/brands.ts';
import { awaitsPromotion, type MirrorGroupState, mirrorStateIn } from '../../std/mirror-configs.ts';
import { ConsumerOffsetsExtension } from './consumer-offsets-extension.ts';
import { GroupBudget } from './group-budget.ts';
import { type GroupConfig, groupConfigOf } from './group-config.ts';
import { EMPTY_GROUP_SERIES } from './group-limits.ts';
import type { GroupSummary } from './group-requests.ts';
import { seriesUsage, unreportedGroups } from './group-series.ts';
import { GroupShard } from './group-shard.ts';
import type { ShardSizes } from './group-sizes.ts';
import { GroupTransactions } from './group-transactions.ts';
import { mayBeDeleted } from './may-be-deleted.ts';
import { type ShardMeters, shardMeters } from './shard-meters.ts';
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
  readonly limits: readonly LimitMeter[];
  readonly #budget: GroupBudget;
  readonly #meters: ShardMeters;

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
    const { clock } = core.environment;
    this.#budget = new GroupBudget(config['max.group.state.bytes'], clock, () => sizesOf(this.shards()));
    this.#meters = shardMeters(() => this.#reportedShards(), this.config, clock);
    const series = new LimitMeter(EMPTY_GROUP_SERIES, clock, () =>
      seriesUsage(sizesOf(this.#reportedShards()), config['metrics.max.empty.group.offsets']),
    );
    this.limits = [this.#budget.meter, series, ...Object.values(this.#meters)];
  }

  mirrorStateOf(groupId: string): MirrorGroupState {
    return mirrorStateIn(this.core.cluster.image.groupConfigs.get(groupId));
  }

  /** The consumers of a mirrored group retry until it is promoted, and then find its last offsets. */
  shardForConsumers(groupId: string): GroupShard | ErrorCode {
    const shard = this.shardOf(groupId);
    const isHeld = typeof shard !== 'number' && awaitsPromotion(this.mirrorStateOf(groupId));
    return isHeld ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : shard;
  }

  /** Returns the reason if the group does not exist, and there is no room for it. */
  refuseNewGroup(groupId: string, client: NamedClient): string | undefined {
    const shard = this.shardOf(groupId);
    return typeof shard !== 'number' && shard.isNew(groupId) ? this.#budget.refuse(groupId, client) : undefined;
  }

  /** Passes on a group's response to a member, and counts it if the group was full. */
  countIfFull<Result extends { readonly errorCode?: number }>(
    type: GroupSummary['type'],
    client: NamedClient,
    result: Result,
  ): Result {
    if (result.errorCode === ErrorCode.GROUP_MAX_SIZE_REACHED) this.#meters[type].rejected(clientName(client));
    return result;
  }

  shareGroupsOf(groupId: string): ShareGroups | Verdict {
    const shard = this.shardOf(groupId);
    if (typeof shard === 'number') return { errorCode: shard };
    return refuseShareGroup(groupId) ?? shard.shares;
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
      onTooManyPending: (groupId) => this.#meters.pending.rejected(`group ${shortened(groupId)}`),
      mayBeDeleted: (partition) => mayBeDeleted(this.core, partition),
      refreshTopics: () => this.refreshTopics(),
    });
  }

  /** Lets retention keep the jobs in partitions that were added while their workers were down. */
  async keepNewPartitions(): Promise<void> {
    for (const { shares } of [...this.shards()])
      for (const groupId of shares.withoutMembers()) await this.shareOffsets.keepNewPartitions(shares, groupId);
  }

  protected expire(): void {
    void this.keepNewPartitions();
    for (const shard of this.shards()) {
      shard.offsets.expire();
      shard.shares.expire();
      const dropped = this.#budget.isNear ? shard.offsets.dropUnusedGroups() : 0;
      if (dropped > 0) this.#budget.meter.evicted(dropped);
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
    const shards = this.#reportedShards();
    const unreported = unreportedGroups(sizesOf(shards), this.core.config['metrics.max.empty.group.offsets']);
    for (const shard of shards) {
      for (const { groupId, topic, partition, value } of shard.offsets.committed(unreported)) {
        // Skip offsets of a deleted topic, even if its name is in use again.
        if (this.topicIdOf(topic, partition) !== value.topicId) continue;
        const highWatermark = this.core.cluster.partition(topic, partition)?.highWatermark;
        yield { groupId, topic, partition, committedOffset: value.offset, highWatermark };
      }
    }
  }

  #reportedShards(): GroupShard[] {
    return [...this.shardsByPartition()]
      .filter(([partition, shard]) => shard.availability() === ErrorCode.NONE || this.#isLeaderless(partition))
      .map(([, shard]) => shard);
  }

  #isLeaderless(partition: number): boolean {
    const { cluster, raft } = this.core;
    const log = cluster.partition(CONSUMER_OFFSETS_TOPIC, partition);
    return log !== undefined && raft.leaderOf(log.groupId) === undefined;
  }
}

function sizesOf(shards: Iterable<GroupShard>): ShardSizes[] {
  return Array.from(shards, ({ state }) => state.sizes());
}
