/**
 * What all coordinators share. A coordinator keeps its state on the partitions of an internal topic, which is created
 * on first use. Each local replica has a shard, and the shard of the leader serves the keys of its partition.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Environment, TimerHandle } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { BrokerAddress, Cluster } from '../cluster/cluster.ts';
import type { PartitionPlacement, TopicImage } from '../cluster/metadata/metadata-image.ts';
import { hostCount } from '../cluster/placement/hosts.ts';
import type { ClusterTime } from '../cluster/time/cluster-time.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { ReplicationFactorName } from '../config/replication-factor.ts';
import { replicationFactor } from '../config/replication-factor.ts';
import type { Partition } from '../partition/partition.ts';
import type { PartitionExtension } from '../partition/partition-extension.ts';
import type { Right } from '../security/rights.ts';
import { partitionOf } from './partition-of.ts';

export const GROUP_KEY_TYPE = 0;
const CREATE_TIMEOUT_MS = 10_000;
/** A client asks all brokers for their parts of a list within this time. */
const LISTING_MS = 1_000;

export interface CoordinatorCore {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly config: BrokerConfig;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random'>;
  readonly time: Pick<ClusterTime, 'agreedMs' | 'stampNowMs'>;
  readonly log: Log;
}

export interface CoordinatorDefinition {
  readonly topic: string;
  readonly partitionCount: number;
  readonly replicationFactor: ReplicationFactorName;
  /** The key type in FindCoordinator, and the permission that a client needs on the key. */
  readonly keyType: number;
  readonly right: Right;
  readonly expiryIntervalMs: number;
  /** A command that a recovery appends to a partition that may have lost entries. */
  readonly afterLoss?: Uint8Array;
}

export interface Shard {
  /** Called after every change of role, leader, term or readiness. */
  leadershipChanged(): void;
  /** Called when the replica leaves this broker. */
  resign?(): void;
}

export interface CoordinatedPartition {
  readonly extension: PartitionExtension;
  opened(partition: Partition): void;
  leadershipChanged(): void;
}

export interface LocatedCoordinator extends BrokerAddress {
  readonly brokerId: BrokerId;
}

/** A consumer whose coordinator was lost, and which has not found the new one yet. */
export interface StrandedClient {
  /** With a leading slash, as in DescribeGroups. */
  readonly clientHost: string;
  readonly clientId: string;
  readonly topicNames: readonly string[];
}

/** The last two leaders of a partition. They are the same broker if it was elected again. */
interface Succession {
  readonly term: number;
  readonly leader: BrokerId;
  /** When this broker learned of the term, on the monotonic clock. */
  readonly sinceMs: number;
  readonly predecessor: BrokerId | undefined;
}

export abstract class Coordinator<
  Extension extends PartitionExtension = PartitionExtension,
  OwnShard extends Shard = Shard,
> {
  readonly definition: CoordinatorDefinition;
  /** Called when a client that may have been stranded reaches this coordinator. */
  onClientFound: () => void = () => undefined;
  protected readonly core: CoordinatorCore;
  readonly #shards = new Map<number, OwnShard>();
  readonly #successions = new Map<number, Succession>();
  #creation: Promise<boolean> | undefined;
  #expiryTimer: TimerHandle | undefined;

  constructor(core: CoordinatorCore, definition: CoordinatorDefinition) {
    this.core = core;
    this.definition = definition;
  }

  protected abstract createExtension(): Extension;
  protected abstract createShard(partition: Partition, extension: Extension): OwnShard;
  protected abstract expire(): void;

  /** The factor that the topic would get now. It grows with the cluster. */
  get replicationFactor(): number {
    const { config, cluster } = this.core;
    return replicationFactor(config, this.definition.replicationFactor, hostCount(cluster.image));
  }

  start(): void {
    this.#expiryTimer = this.core.environment.timers.after(this.definition.expiryIntervalMs, () => {
      this.expire();
      this.start();
    });
  }

  stop(): void {
    this.#expiryTimer?.cancel();
  }

  /** The extension has to exist before the replica is recovered; the shard follows when the partition opens. */
  createPartition(): CoordinatedPartition {
    const extension = this.createExtension();
    let changed: (() => void) | undefined;
    return {
      extension,
      opened: (partition) => {
        const shard = this.createShard(partition, extension);
        this.addShard(partition.partition, shard);
        shard.leadershipChanged();
        changed = () => {
          this.#noteLeader(partition);
          shard.leadershipChanged();
        };
      },
      leadershipChanged: () => changed?.(),
    };
  }

  /** The monotonic time when this broker took the key over. Undefined on other brokers, and in the first term. */
  takenOverMs(key: string): number | undefined {
    const last = this.#successions.get(this.#placementOf(key)?.partition ?? -1);
    return last?.leader === this.core.cluster.brokerId && last.term > 1 ? last.sinceMs : undefined;
  }

  /** Whether this broker has taken over a member that has not contacted it yet. */
  awaitsMember(_key: string, _memberId: string): boolean {
    return false;
  }

  /** `isGone` tells whether a broker is down, about to stop or degraded. */
  strandedClients(_isGone: (broker: BrokerId) => boolean): StrandedClient[] {
    return [];
  }

  /** Whether the partition's leader has changed, and an earlier one may be unable to tell its clients so. */
  protected mayHaveLostLeader(partition: number, isGone: (broker: BrokerId) => boolean): boolean {
    const { cluster } = this.core;
    if (this.#successions.get(partition)?.predecessor === cluster.brokerId) return false;
    const replicas = this.#topic?.partitions[partition]?.replicas ?? [];
    return replicas.some(({ brokerId }) => brokerId !== cluster.brokerId && isGone(brokerId));
  }

  #noteLeader({ partition, group: { leader, currentTerm: term } }: Partition): void {
    const last = this.#successions.get(partition);
    if (leader === undefined || term === last?.term) return;
    const sinceMs = this.core.environment.clock.monotonicMs();
    this.#successions.set(partition, { term, leader, sinceMs, predecessor: last?.leader });
  }

  addShard(partition: number, shard: OwnShard): void {
    this.#shards.set(partition, shard);
  }

  removeShard(partition: number): void {
    this.#shards.get(partition)?.resign?.();
    this.#shards.delete(partition);
  }

  /** The local shard of a key. The shard itself checks that it leads. */
  shardOf(key: string): OwnShard | ErrorCode {
    return this.#shards.get(this.#placementOf(key)?.partition ?? -1) ?? ErrorCode.NOT_COORDINATOR;
  }

  /** The shards of all local replicas, followers included. */
  shardsByPartition(): ReadonlyMap<number, OwnShard> {
    return this.#shards;
  }

  shards(): Iterable<OwnShard> {
    return this.#shards.values();
  }

  /**
   * The error for this broker's part of a list of all keys, which clients merge with the other brokers' parts. A
   * partition is in no part while it has no leader, or if it moves between two responses. Every broker reports that,
   * because Java's client repeats only the requests that failed.
   */
  listingError(): ErrorCode {
    const { routes, leaderHistory, isInMinority } = this.core.cluster;
    const groups = this.#topic?.partitions.map(({ groupId }) => groupId) ?? [];
    if (groups.some((id) => leaderHistory.hasChangedWithin(id, LISTING_MS)))
      return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    const leaders = groups.map((id) => routes.leaderOf(id)?.leader);
    const isPartial = leaders.some((leader) => leader === undefined || !routes.isReachable(leader));
    return isPartial || (groups.length === 0 && isInMinority) ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NONE;
  }

  leaderOf(key: string): BrokerId | undefined {
    const placement = this.#placementOf(key);
    return placement && this.core.cluster.routes.leaderOf(placement.groupId)?.leader;
  }

  /** The broker that coordinates a key, at its address on a listener. `mayPresume` allows a presumed leader. */
  async locate(key: string, listener: string, mayPresume = false): Promise<LocatedCoordinator | ErrorCode> {
    const { cluster } = this.core;
    if (this.#topic === undefined && !(await this.#createOnce())) return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    const known = this.leaderOf(key);
    const placement = mayPresume ? this.#placementOf(key) : undefined;
    const leader = known ?? (placement && cluster.leaderHistory.presumedLeaderOf(placement)?.leader);
    // A client that is sent to a dead broker retries much later, so the leader must also be listed in Metadata.
    const isListed =
      leader !== undefined && (cluster.routes.isReachable(leader) || (mayPresume && cluster.isInMinority));
    if (!isListed) return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    const address = cluster.addressOf(leader, listener);
    return address === undefined ? ErrorCode.COORDINATOR_NOT_AVAILABLE : { brokerId: leader, ...address };
  }

  /** The partition that holds the state of a key. */
  async placeOf(key: string): Promise<{ topicId: string; partition: number } | undefined> {
    if (this.#topic === undefined) await this.#createOnce();
    return this.#topic && { topicId: this.#topic.topicId, partition: this.#placementOf(key)!.partition };
  }

  get #topic(): TopicImage | undefined {
    return this.core.cluster.image.topics.get(this.definition.topic);
  }

  #placementOf(key: string): PartitionPlacement | undefined {
    const partitions = this.#topic?.partitions;
    return partitions?.[partitionOf(key, partitions.length)];
  }

  async #createOnce(): Promise<boolean> {
    this.#creation ??= this.#create();
    return this.#creation;
  }

  /** True once the local image has the topic. */
  async #create(): Promise<boolean> {
    const { cluster } = this.core;
    const { topic: name, partitionCount } = this.definition;
    const [outcome] = await cluster.createTopics(
      [{ name, partitionCount, replicationFactor: this.replicationFactor, assignments: [], configs: [] }],
      { validateOnly: false, timeoutMs: CREATE_TIMEOUT_MS, internal: true },
    );
    this.#creation = undefined;
    if (outcome?.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return await cluster.refresh(CREATE_TIMEOUT_MS);
    return outcome?.errorCode === ErrorCode.NONE;
  }
}
