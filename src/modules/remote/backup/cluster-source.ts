/** The cluster as the keeper of its backup sees it. */
import type { BackupFolder } from './backup-folder.ts';
import type { PartitionId } from './backup-keys.ts';
import type { Owner } from './ownership.ts';
import type { QuestionKind, Questions } from './questions.ts';

export interface KeptPartition extends PartitionId {
  readonly topic: string;
  /** Its state speaks of records elsewhere, so it is captured before those. */
  readonly isCoordinator: boolean;
  /** A coordinator that is captured before the others: what it has committed is complete in all of them. */
  readonly decidesTransactions?: boolean;
  /** Until it has a leader, what there is of it is in the backup that it comes from. */
  readonly isBeingRestored: boolean;
  /** If it has no leader, it gets none before a recovery. */
  readonly isLostForGood?: boolean;
}

/** Cluster metadata at one moment. */
export interface MetadataCapture {
  readonly featureLevel: number;
  readonly partitions: readonly KeptPartition[];
  /** Also of those that are not in the backup. */
  hasTopic(topicId: string): boolean;
  encode(): Uint8Array;
  /** Equal as long as nothing changed but the time. */
  fingerprint(): number;
}

/** What a cluster left behind that this one took over. */
export interface TakenOverFolder {
  readonly clusterId: string;
  /** When this cluster looked last. */
  readonly owner: Owner;
  /** This cluster still reads it. */
  readonly isNeeded: boolean;
  open(): Promise<BackupFolder>;
  /** It belongs to another cluster now. */
  noteOwner(owner: Owner): Promise<void>;
  noteRemoved(): Promise<void>;
}

export interface ClusterSource {
  readonly clusterId: string;
  readonly brokerId: number;
  /** Leads the metadata, so this broker keeps the backup. */
  isKeeper(): boolean;
  /** With everything that was committed before the call; undefined if this broker can not be sure. */
  metadata(): Promise<MetadataCapture | undefined>;
  /** The broker that keeps the backup, as far as this one knows. */
  keeper(): number | undefined;
  leaderOf(partition: PartitionId): number | undefined;
  /** For people. */
  topicOf(topicId: string): string;
  /** Whether there is a topic of this name now. */
  isNameTaken(name: string): boolean;
  /** Names of topics by id, in metadata that {@link MetadataCapture.encode} gave. */
  topicNamesIn(metadata: Uint8Array): ReadonlyMap<string, string>;
  /** Rejects if there is no answer. */
  ask<Kind extends QuestionKind>(
    broker: number,
    kind: Kind,
    question: Questions[Kind]['question'],
    timeoutMs: number,
  ): Promise<Questions[Kind]['answer']>;
  /** Commits of transactions wait for `work`, up to a limit. Gives the coordinators that certainly decided none. */
  withoutCommits(
    hold: { readonly name: string; readonly limitMs: number },
    work: () => Promise<void>,
  ): Promise<ReadonlySet<number>>;
  /** So that all brokers know whose the backup of this cluster is, although its place may be away later. */
  noteOwner(owner: Owner): Promise<void>;
  /** Without those of which nothing is left. */
  takenOver(): readonly TakenOverFolder[];
  /** The time as records get it. */
  nowMs(): number;
}
