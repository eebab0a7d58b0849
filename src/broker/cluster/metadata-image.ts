/**
 * Applied cluster metadata, as every broker has it: brokers, topics, placements, configs. Read-only; changed only by the metadata group's state machine (metadata-state-machine.ts).
 * Who leads is not in here: leaders announce that directly, see RaftGroups.leaderOf.
 */
import type { BrokerId, GroupId, ReplicaId } from '../../std/brands.ts';
import type { BrokerEndpoints } from './broker-endpoints.ts';
import type { OwnershipState } from './ownership-state.ts';
import type { RestoredFrom } from './restored-from.ts';
import type { RestoredTopic } from './restored-topic.ts';
import type { SecurityState } from './security-state.ts';

export interface BrokerRegistration extends BrokerEndpoints {
  /** This store's replica of the metadata group; given at registration, like every replica id never reused. */
  readonly metadataReplicaId: ReplicaId;
}

export interface ReplicaPlacement {
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  readonly storeId: string;
}

export interface PartitionPlacement {
  readonly partition: number;
  readonly groupId: GroupId;
  /** Target of the group's membership, preferred leader first; the version grows with each change. */
  readonly replicas: readonly ReplicaPlacement[];
  readonly version: number;
  /** Replicas of earlier targets that still exist: they may vote until the group's leader reported the final configuration. Usually empty. */
  readonly removing: readonly ReplicaPlacement[];
  /** While the partition moves: the brokers of the target before, so that the move can be cancelled. */
  readonly movedFrom?: readonly BrokerId[] | undefined;
}

/** A replica that is no longer part of anything, but whose store has not confirmed yet that its data is gone. */
export interface Tombstone {
  readonly replicaId: ReplicaId;
  readonly groupId: GroupId;
  readonly brokerId: BrokerId;
  readonly storeId: string;
}

export interface TopicImage {
  readonly name: string;
  /** Kafka's base64url form; never reused. */
  readonly topicId: string;
  readonly isInternal: boolean;
  readonly partitions: readonly PartitionPlacement[];
  /** Only what was set on the topic; effective values come from TopicConfig (broker/config/topic-config.ts). */
  readonly configs: ReadonlyMap<string, string>;
}

export interface MetadataImage {
  readonly clusterId: string;
  /** Index of the last metadata entry in this image. */
  readonly appliedIndex: number;
  readonly brokers: ReadonlyMap<BrokerId, BrokerRegistration>;
  readonly topics: ReadonlyMap<string, TopicImage>;
  topicById(topicId: string): TopicImage | undefined;
  /** Dynamic broker configs: '' = cluster default, else by broker id (as text). */
  readonly brokerConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** Committed feature level of the cluster. */
  readonly featureLevel: number;
  /** On which the clocks agreed when it was committed last, in milliseconds since 1970: a lower bound, see ClusterClock. Undefined before. */
  readonly clusterTimeMs: number | undefined;
  /** The backup that this cluster goes on from; undefined if it began empty. */
  readonly restored: RestoredFrom | undefined;
  /** By id: topics that were restored one by one. Also deleted ones of which something is still held in a backup. */
  readonly restoredTopics: ReadonlyMap<string, RestoredTopic>;
  /** Brokers that shall hold no partitions. */
  readonly drained: ReadonlySet<BrokerId>;
  /** Stores that were replaced or declared lost. They never count again, and nothing waits for them. */
  readonly retiredStores: ReadonlySet<string>;
  readonly security: SecurityState;
  readonly ownership: OwnershipState;
  /** Replicas to be deleted; the only licence to delete data. */
  readonly tombstones: ReadonlyMap<ReplicaId, Tombstone>;
}
