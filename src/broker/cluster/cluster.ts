/** The interface that request handlers use to read metadata, change it and find local partitions. */

import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { LeaderAnnouncement, RaftGroups } from '../../raft/raft-group.ts';
import { type BrokerId, type GroupId, METADATA_GROUP_ID } from '../../std/brands.ts';
import type { PartitionLog } from '../partition/partition-log.ts';
import type { Client } from '../security/authorizer.ts';
import type { Outcome } from './controller/change-outcomes.ts';
import type { ConfigChange, NewTopic, NewTopicOutcome } from './controller/change-requests.ts';
import type { ChangeKind, ChangeOf, ChangeResults, Payer } from './controller/metadata-change.ts';
import type { MetadataImage, PartitionPlacement, TopicImage } from './metadata/metadata-image.ts';

export interface BrokerAddress {
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** The controller authorizes `asker` and charges the quota of `payer`. */
export interface ChangeOptions {
  readonly timeoutMs: number;
  readonly asker?: Client | undefined;
  readonly payer?: Payer | undefined;
}

export type Changed<Kind extends ChangeKind> =
  /** Every live broker has applied it. Brokers with a stalled disk are awaited only for user and ACL changes. */
  | { readonly kind: 'done'; readonly result: ChangeResults[Kind] }
  | { readonly kind: 'failed'; readonly outcome: Outcome };

/** Like their namesakes in {@link RaftGroups}, but they also reach a broker whose link is cut, through a third one. */
export interface Routes extends Pick<RaftGroups, 'leaderOf' | 'onLeadersChanged' | 'clientAddressesOf' | 'request'> {
  isReachable(broker: BrokerId): boolean;
}

export interface PastLeaders {
  /** The leader to name for a partition without a reachable one. Undefined if this broker knows that it has none. */
  presumedLeaderOf(placement: PartitionPlacement): LeaderAnnouncement | undefined;
  /** Whether the group has lost or changed its leader within this time. Its first known leader is no change. */
  hasChangedWithin(groupId: GroupId, durationMs: number): boolean;
}

export interface Cluster {
  readonly brokerId: BrokerId;
  readonly image: MetadataImage;
  /** Omits topics and partitions that are still being created. */
  listedTopics(): readonly TopicImage[];
  /** Undefined during an election. */
  readonly controllerId: BrokerId | undefined;
  /** Brokers registered with a live session, this one included. */
  liveBrokers(): readonly BrokerId[];
  readonly routes: Routes;
  readonly leaderHistory: PastLeaders;
  /** True once this broker has learned the metadata and the leaders as they were at its start, or later. */
  readonly hasCaughtUp: boolean;
  /** True if this broker reaches no majority of the metadata voters. */
  readonly isInMinority: boolean;
  /** True in the minority, unless so many voters are known to be down that no majority can work without this broker. */
  readonly mayBeIsolated: boolean;
  /** Whether a slow disk or a lack of CPU has lately made a broker, perhaps this one, much slower than the others. */
  isDegraded(broker: BrokerId): boolean;
  /** The advertised address. Undefined if the broker is not registered or has no such listener. */
  addressOf(broker: BrokerId, listener: string): BrokerAddress | undefined;

  /** Local replica of a partition, undefined if this broker has none. */
  partition(topic: string, partition: number): PartitionLog | undefined;
  partitionByGroup(groupId: GroupId): PartitionLog | undefined;
  partitions(): Iterable<PartitionLog>;

  /** Waits until the change is done (see {@link Changed}) and each new partition has a leader, or times out. */
  createTopics(
    topics: readonly NewTopic[],
    options: ChangeOptions & { validateOnly: boolean; internal?: boolean },
  ): Promise<readonly NewTopicOutcome[]>;
  /** By name or by topic id. */
  deleteTopics(
    topics: readonly { name: string | null; topicId: string }[],
    options: ChangeOptions,
  ): Promise<readonly (Outcome & { name: string | null; topicId: string })[]>;
  createPartitions(
    topics: readonly { name: string; count: number; assignments: readonly (readonly number[])[] | null }[],
    options: ChangeOptions & { validateOnly: boolean },
  ): Promise<readonly (Outcome & { name: string })[]>;
  alterConfigs(
    changes: readonly ConfigChange[],
    options: ChangeOptions & { validateOnly: boolean },
  ): Promise<readonly Outcome[]>;
  /** Fails with INVALID_UPDATE_VERSION unless every registered broker supports the level. It cannot be lowered. */
  raiseFeatureLevel(level: number, options: ChangeOptions & { validateOnly: boolean }): Promise<Outcome>;
  /** Fails while the broker is running, is a metadata voter or holds replicas. */
  unregisterBroker(broker: BrokerId, options: ChangeOptions): Promise<Outcome>;
  /** Any other change. */
  change<Kind extends ChangeKind>(change: ChangeOf<Kind>, options: ChangeOptions): Promise<Changed<Kind>>;
  /** Ids are unique in the cluster and never reused. */
  allocateProducerId(timeoutMs: number): Promise<{ errorCode: ErrorCode; producerId: number }>;
  /** Waits until the image has everything committed before the call (ReadIndex). Returns false on timeout. */
  refresh(timeoutMs: number): Promise<boolean>;
  onImageChanged(listener: (image: MetadataImage) => void): () => void;
}

export function isController(raft: RaftGroups): boolean {
  return raft.get(METADATA_GROUP_ID)?.isReady === true;
}

/** Whether a majority of the partition's replicas is reachable. */
export function canElect(routes: Pick<Routes, 'isReachable'>, { replicas }: PartitionPlacement): boolean {
  return 2 * replicas.filter(({ brokerId }) => routes.isReachable(brokerId)).length > replicas.length;
}

/** The live brokers, and those behind a cut link. */
export function reachableBrokers({ image, routes }: Cluster): BrokerId[] {
  return [...image.brokers.keys()].filter((broker) => routes.isReachable(broker)).sort((a, b) => a - b);
}
