/** Recovery (key 10005): what `flotilla recover` asks. `plan` changes nothing; `step` does what can be done at once. */
import { defineCommandApi } from '../command-api.ts';

export const recoveryApi = defineCommandApi(10_005, 'Recovery');

/** The result of both commands. For `step` it is the plan that the step acted on. */
export interface RecoveryPlan {
  /** The data directories that are declared lost, and are fenced from then on. */
  readonly lost: readonly { readonly broker: number; readonly directoryId: string }[];
  /** The feature level that the cluster is raised to; null if it stays. */
  readonly raisesLevelTo: number | null;
  /** Null while the metadata has a leader. */
  readonly metadata: GroupRecovery | null;
  /** All that have no leader. */
  readonly partitions: readonly PartitionRecovery[];
}

export interface GroupRecovery {
  /**
   * `continue`: from the replica on `broker`. `empty`: no replica is left. `blocked`: the brokers in `waitsFor` have to
   * run, or be declared lost. `elect`: the replicas can still elect a leader, or are about to.
   */
  readonly action: 'continue' | 'empty' | 'blocked' | 'elect';
  readonly broker: number | null;
  /** The surviving replica provably has everything that was acknowledged. */
  readonly isComplete: boolean;
  /** The time of the last write that it has. */
  readonly lastWriteMs: number | null;
  readonly waitsFor: readonly number[];
}

export interface PartitionRecovery extends GroupRecovery {
  readonly topic: string;
  readonly partition: number;
  /** The surviving replica has at least the records before this offset. */
  readonly endOffset: number | null;
  /** Its last stable offset. Transactions from here on may be aborted although they were committed. */
  readonly stableOffset: number | null;
  /** Brokers whose replicas are too damaged to serve. Their files are deleted. */
  readonly damagedOn: readonly number[];
}

/** The result of `endTransactions`. */
export interface EndedTransactions {
  /** Null: a coordinator did not answer, ask again. */
  readonly ended: number | null;
}
