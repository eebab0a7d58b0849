/** A read-only view of the applied cluster metadata. It does not include leadership: see RaftGroups.leaderOf. */

import type { InitialState } from '../../../raft/raft-group.ts';
import type { BrokerId, GroupId, ReplicaId } from '../../../std/brands.ts';
import type { SchemaState } from '../schemas/schema-state.ts';
import type { BrokerEndpoints } from './broker-endpoints.ts';
import type { OwnershipState } from './ownership-state.ts';
import { isRestored, type RestoredFrom } from './restored-from.ts';
import type { RestoredTopic } from './restored-topic.ts';
import type { SecurityState } from './security-state.ts';

export interface BrokerRegistration extends BrokerEndpoints {
  /** This data directory's replica of the metadata group, assigned at registration. */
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
  /** The target membership, preferred leader first. Each change increments `version`. */
  readonly replicas: readonly ReplicaPlacement[];
  readonly version: number;
  /** Outgoing replicas. They may vote until the leader reports the final configuration. */
  readonly removing: readonly ReplicaPlacement[];
  /** During a reassignment, the original brokers, so that it can be cancelled. */
  readonly movedFrom?: readonly BrokerId[] | undefined;
}

/** A deletion marker for a replica. It is kept until the broker confirms that the data is deleted. */
export interface DeletionMarker {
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
  /**
   * What retention.future.timestamps=auto means. Older topics lack it, because an upgrade must delete nothing. It is
   * not stored as a config, which tools would report as drift, remove, or copy to Kafka.
   */
  readonly expiresFutureTimestamps?: true | undefined;
  /** Retention and compaction wait for an operator, because the configs may be older than the records. */
  readonly isRetentionPaused?: true | undefined;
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
  /** By group id, whether or not the group exists. Only groups that have a config are listed. */
  readonly groupConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** Committed feature level of the cluster. */
  readonly featureLevel: number;
  /** The last committed cluster time in epoch milliseconds, if any. A lower bound; see ClusterClock. */
  readonly clusterTimeMs: number | undefined;
  /** Set if this cluster was restored from a backup. */
  readonly restored: RestoredFrom | undefined;
  /** Individually restored topics, by id. Includes deleted ones that still hold data in a backup. */
  readonly restoredTopics: ReadonlyMap<string, RestoredTopic>;
  readonly drained: ReadonlySet<BrokerId>;
  /** Data directories that were replaced or declared lost. They are fenced, and nothing waits for them. */
  readonly retiredStores: ReadonlySet<string>;
  readonly security: SecurityState;
  readonly schemas: SchemaState;
  readonly ownership: OwnershipState;
  /** Deletion markers. A broker deletes a replica only if it is listed here. */
  readonly deletionMarkers: ReadonlyMap<ReplicaId, DeletionMarker>;
}

/** Whether a reassignment is in progress. */
export function isMoving({ movedFrom, removing }: PartitionPlacement): boolean {
  return movedFrom !== undefined || removing.length > 0;
}

/** The brokers of a partition's target, preferred leader first. */
export function brokersOf({ replicas }: Pick<PartitionPlacement, 'replicas'>): BrokerId[] {
  return replicas.map(({ brokerId }) => brokerId);
}

/** The starting point of a restored partition's first replicas. */
interface PartitionOrigin {
  readonly seed: InitialState;
  readonly pauseMs: number;
}

/** Undefined unless the partition was restored from a backup. */
export function originOf(
  { restored, restoredTopics }: Pick<MetadataImage, 'restored' | 'restoredTopics'>,
  topicId: string,
  { groupId, partition }: Pick<PartitionPlacement, 'groupId' | 'partition'>,
): PartitionOrigin | undefined {
  const topic = restoredTopics.get(topicId);
  if (topic !== undefined && partition < topic.partitions) return { seed: topic.origin.seed, pauseMs: topic.pauseMs };
  return restored !== undefined && isRestored(restored, groupId) ? restored : undefined;
}
