import type { GroupId } from '../../std/brands.ts';
import type { IdBudget } from '../partition/jobs/admit-ids.ts';
import type { PartitionDamageError } from '../partition/log/partition-damage-error.ts';
import type { Partition } from '../partition/partition.ts';
import type { PartitionExtension } from '../partition/partition-extension.ts';
import type { PartitionStateMachine } from '../partition/partition-state-machine.ts';
import type { RetentionHold } from '../partition/retention-hold.ts';
import type { JobKeeper } from '../partition/shares/job-retention.ts';
import type { BackupRecords } from '../partition/tier/backup-records.ts';
import type { ColdReader } from '../partition/tier/cold-reader.ts';
import type { ConfirmExtents } from '../partition/tier/tierable-partition.ts';
import type { AskTransaction, VetoCommit } from '../partition/transaction.ts';

/** What modules add to every partition. Only one module may provide each hook. */
export interface PartitionHooks {
  /** Keeps retention from deleting records that are not exported yet. */
  readonly hold?: RetentionHold;
  readonly jobKeeper?: JobKeeper;
  /** Reads tiered records. Without it, no topic is tiered. */
  readonly cold?: ColdReader;
  readonly confirmTiered?: ConfirmExtents;
  /** Reads restored records that are not copied to this broker yet. */
  readonly backups?: BackupRecords;
  readonly askTransaction?: AskTransaction;
  readonly vetoCommit?: VetoCommit;
  readonly idBudget?: IdBudget<Partition>;
  /** Reads the first state of a restored replica. */
  readInitialState?(partition: RestoredPartition): AsyncIterable<Uint8Array>;
  /** Records of the named partition are corrupt or missing in an object store. */
  onRemoteDamage?(partition: string, damage: PartitionDamageError): void;
}

interface PartitionId {
  readonly topicId: string;
  readonly partition: number;
}

export interface RestoredPartition extends PartitionId {
  readonly extension: PartitionExtension | undefined;
}

export interface RestoredReplica extends PartitionId {
  readonly groupId: GroupId;
  readonly stateMachine: PartitionStateMachine;
  /** Its missing records are copied to this cluster's tiered storage instead of to disk. */
  readonly isLeftInBucket: boolean;
}
