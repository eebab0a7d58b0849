/** The group coordinator of one broker: the shard of each group that it coordinates, by partition of `__consumer_offsets`. */

import type { Cluster } from '../../broker/cluster/cluster.ts';
import { CoordinatorLocator, type LocatedCoordinator } from '../../broker/coordinator/coordinator-locator.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import type { GroupConfig } from './group-config.ts';
import type { GroupShard } from './group-shard.ts';

const REFRESH_TIMEOUT_MS = 2000;

export interface GroupCoordinatorOptions {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly timers: Timers;
  readonly config: GroupConfig;
  /** Creates `__consumer_offsets` if it does not exist yet; NONE once it does. */
  readonly ensureTopic: () => Promise<ErrorCode>;
}

/** Where a group stands with one partition, for the lag metric. */
export interface CommittedPosition {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
  readonly committedOffset: number;
  /** As the replica on this broker knows it; undefined if it has none. */
  readonly highWatermark: number | undefined;
}

export class GroupCoordinator {
  readonly config: GroupConfig;
  readonly #options: GroupCoordinatorOptions;
  readonly #locator: CoordinatorLocator;
  readonly #shards = new Map<number, GroupShard>();
  #retentionTimer: TimerHandle | undefined;

  constructor(options: GroupCoordinatorOptions) {
    this.#options = options;
    this.config = options.config;
    this.#locator = new CoordinatorLocator({ ...options, topic: CONSUMER_OFFSETS_TOPIC });
  }

  start(): void {
    this.#retentionTimer = this.#options.timers.after(this.config.retentionCheckIntervalMs, () => {
      for (const shard of this.#shards.values()) shard.expireOffsets();
      this.start();
    });
  }

  stop(): void {
    this.#retentionTimer?.cancel();
  }

  /** Registers the local replica of a `__consumer_offsets` partition. */
  addShard(partition: number, shard: GroupShard): void {
    this.#shards.set(partition, shard);
  }

  removeShard(partition: number): void {
    this.#shards.delete(partition);
  }

  /** The shard that answers for a group here, or NOT_COORDINATOR. Whether it may answer now it says itself. */
  shardOf(groupId: string): GroupShard | ErrorCode {
    return this.#shards.get(this.#locator.partitionOf(groupId) ?? -1) ?? ErrorCode.NOT_COORDINATOR;
  }

  /** Shards that this broker leads, whether ready or not. */
  shards(): Iterable<GroupShard> {
    return this.#shards.values();
  }

  /** The broker that coordinates a group; creates the offsets topic on first use. */
  locate(groupId: string, listener: string): Promise<LocatedCoordinator | ErrorCode> {
    return this.#locator.locate(groupId, listener);
  }

  /** The partition that has the offsets of a group; creates the topic on first use. */
  async placeOf(groupId: string): Promise<{ topicId: string; partition: number } | undefined> {
    const { cluster, ensureTopic } = this.#options;
    if (!cluster.image.topics.has(CONSUMER_OFFSETS_TOPIC)) await ensureTopic();
    const topicId = cluster.image.topics.get(CONSUMER_OFFSETS_TOPIC)?.topicId;
    return topicId === undefined ? undefined : { topicId, partition: this.#locator.partitionOf(groupId)! };
  }

  /** Topic id for what is committed now; undefined if the topic or partition does not exist. */
  topicIdOf(topic: string, partition: number): string | undefined {
    const image = this.#options.cluster.image.topics.get(topic);
    return image !== undefined && partition >= 0 && partition < image.partitions.length ? image.topicId : undefined;
  }

  /** Looks at topics again, as the metadata leader knows them now; false if it could not be asked in time. */
  refreshTopics(): Promise<boolean> {
    return this.#options.cluster.refresh(REFRESH_TIMEOUT_MS);
  }

  /**
   * Committed positions of all groups that this broker coordinates. Those that nobody coordinates are told by every broker
   * that has a replica of them, so that they do not vanish with a quorum.
   */
  *positions(): Generator<CommittedPosition> {
    for (const [partition, shard] of this.#shards) {
      if (shard.availability() !== ErrorCode.NONE && !this.#isLeaderless(partition)) continue;
      for (const { groupId, topic, partition, value } of shard.committedOffsets()) {
        // A position in a topic that is gone says nothing about its successor of the same name.
        if (this.topicIdOf(topic, partition) !== value.topicId) continue;
        const highWatermark = this.#options.cluster.partition(topic, partition)?.highWatermark;
        yield { groupId, topic, partition, committedOffset: value.offset, highWatermark };
      }
    }
  }

  #isLeaderless(partition: number): boolean {
    const { cluster, raft } = this.#options;
    const log = cluster.partition(CONSUMER_OFFSETS_TOPIC, partition);
    return log !== undefined && raft.leaderOf(log.groupId) === undefined;
  }
}
