/** The backup leader's view of the cluster. */
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import type { PartitionId } from '../../bucket/backup-keys.ts';
import type { Owner } from '../../bucket/ownership.ts';
import type { BackupRequestKind, BackupRequests } from './backup-requests.ts';

export interface BackupPartition extends PartitionId {
  readonly topic: string;
  /** Its state refers to records of other partitions, so it is captured before them. */
  readonly isCoordinator: boolean;
  /** A transaction coordinator. It is captured first, so that its commits are complete in all other partitions. */
  readonly decidesTransactions?: boolean;
  /** Until it has a leader, all of its data is in the backup that it is restored from. */
  readonly isBeingRestored: boolean;
  /** Once leaderless, it gets no leader without a recovery. */
  readonly isLostForGood?: boolean;
}

export interface MetadataCapture {
  readonly featureLevel: number;
  readonly partitions: readonly BackupPartition[];
  /** Includes topics that are excluded from the backup. */
  hasTopic(topicId: string): boolean;
  /** Without the schema registry's content. */
  encode(): Uint8Array;
  /** The schema registry's state, unless it is empty. */
  readonly schemas?: Uint8Array | undefined;
  /** Stays the same while only the time changes. */
  fingerprint(): number;
}

/** The backup of a cluster that this one took over from. */
export interface TakenOverFolder {
  readonly clusterId: string;
  /** As of the last check. */
  readonly owner: Owner;
  /** A restore in this cluster may still read it. */
  readonly isNeeded: boolean;
  open(): Promise<BackupFolder>;
  /** Records that another cluster owns it now. */
  noteOwner(owner: Owner): Promise<void>;
  noteRemoved(): Promise<void>;
}

export interface ClusterSource {
  readonly clusterId: string;
  readonly brokerId: number;
  /** Whether this broker is the controller, and therefore the backup leader. */
  isBackupLeader(): boolean;
  /** Covers everything committed before the call. Undefined if this broker cannot confirm that. */
  metadata(): Promise<MetadataCapture | undefined>;
  /** The last known backup leader. */
  backupLeader(): number | undefined;
  leaderOf(partition: PartitionId): number | undefined;
  /** The topic's name, for messages. */
  topicOf(topicId: string): string;
  isNameTaken(name: string): boolean;
  /** Topic names by id, from the output of {@link MetadataCapture.encode}. */
  topicNamesIn(metadata: Uint8Array): ReadonlyMap<string, string>;
  /** Rejects if the broker does not respond. */
  ask<Kind extends BackupRequestKind>(
    broker: number,
    kind: Kind,
    question: BackupRequests[Kind]['question'],
    timeoutMs: number,
  ): Promise<BackupRequests[Kind]['answer']>;
  /** Delays transaction commits during `work`, up to a limit. Returns the coordinators that certainly made none. */
  withoutCommits(
    hold: { readonly name: string; readonly limitMs: number },
    work: () => Promise<void>,
  ): Promise<ReadonlySet<number>>;
  /** Stores the backup's owner in the metadata, so that brokers know it during an object store outage too. */
  noteOwner(owner: Owner): Promise<void>;
  /** Excludes backups that are fully deleted. */
  takenOver(): readonly TakenOverFolder[];
  /** The clock used for record timestamps. */
  nowMs(): number;
}
