/**
 * What handlers may ask of the cluster: read the image, change metadata (on whichever broker leads it: requests are forwarded), find local partitions.
 * Implemented by `cluster-controller.ts` (changes, on top of the metadata group) and `partition-registry.ts` (local replicas).
 */
import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { BrokerId, GroupId } from '../../std/brands.ts';
import type { PartitionLog } from '../partition/partition-log.ts';
import type { Client } from '../security/authorizer.ts';
import type { Outcome } from './change-outcomes.ts';
import type { ConfigChange, NewTopic, NewTopicOutcome } from './change-requests.ts';
import type { ChangeKind, ChangeOf, ChangeResults, Payer } from './metadata-change.ts';
import type { MetadataImage, TopicImage } from './metadata-image.ts';

/** Where a client finds a broker. */
export interface BrokerAddress {
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** How long a change may take, and for whom the broker that leads the metadata has to see whether it is allowed. */
export interface ChangeOptions {
  readonly timeoutMs: number;
  readonly asker?: Client | undefined;
  readonly payer?: Payer | undefined;
}

export type Changed<Kind extends ChangeKind> =
  /** Every live broker has applied it; one with a stalled disk only if it changes users or ACLs. */
  | { readonly kind: 'done'; readonly result: ChangeResults[Kind] }
  | { readonly kind: 'failed'; readonly outcome: Outcome };

export interface Cluster {
  readonly brokerId: BrokerId;
  readonly image: MetadataImage;
  /** The topics of the image without those, and without those partitions, that are being created. */
  listedTopics(): readonly TopicImage[];
  /** Broker that leads the metadata group, undefined during an election. */
  readonly controllerId: BrokerId | undefined;
  /** Brokers registered with a live session, this one included. */
  liveBrokers(): readonly BrokerId[];
  /** For clients of a listener of that name; undefined if the broker is not registered, or has no such listener. */
  addressOf(broker: BrokerId, listener: string): BrokerAddress | undefined;

  /** Local replica of a partition, undefined if this broker has none. */
  partition(topic: string, partition: number): PartitionLog | undefined;
  partitionByGroup(groupId: GroupId): PartitionLog | undefined;
  partitions(): Iterable<PartitionLog>;

  /** Resolves when the change is done (see {@link Changed}) and each new partition has a leader, or with REQUEST_TIMED_OUT after `timeoutMs`. */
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
  /** In effect when answered without an error; refused (95, with the broker's name) until every registered broker knows the level. It never goes down. */
  raiseFeatureLevel(level: number, options: ChangeOptions & { validateOnly: boolean }): Promise<Outcome>;
  /** Forgets a broker that is gone for good. Refused while it lives, votes on metadata or holds replicas. */
  unregisterBroker(broker: BrokerId, options: ChangeOptions): Promise<Outcome>;
  /** Any other change. */
  change<Kind extends ChangeKind>(change: ChangeOf<Kind>, options: ChangeOptions): Promise<Changed<Kind>>;
  /** A producer id never given before (blocks are committed by the metadata group). */
  allocateProducerId(timeoutMs: number): Promise<{ errorCode: ErrorCode; producerId: number }>;
  /** Makes sure that the local image is at least as new as everything committed before the call (ReadIndex on the metadata leader); false on time-out. For topics that the image does not know. */
  refresh(timeoutMs: number): Promise<boolean>;
  onImageChanged(listener: (image: MetadataImage) => void): () => void;
}
