/** The commands of `flotilla recover`. The controller serves them, or any broker while there is none. */

import { recoveryApi } from '../kafka-protocol/command-api.ts';
import { as, defineCommand } from './command.ts';
import type { OptionsOf } from './options.ts';
import { flag, integer, listOf, optional, text } from './options.ts';

const COMMON = { api: recoveryApi, at: 'any' } as const;
const LOSS = {
  brokers: optional(listOf(integer)),
  directoryIds: optional(listOf(text)),
  /** Users' partitions that may have lost records get no leader yet. */
  holdsLossy: flag,
};
export type Loss = OptionsOf<typeof LOSS>;

export const RECOVERY = {
  plan: defineCommand({ ...COMMON, name: 'plan', needs: 'describe', options: LOSS, result: as<RecoveryPlan>() }),
  /** Does what can be done at once, and returns the plan that it acted on. */
  step: defineCommand({ ...COMMON, name: 'step', needs: 'alter', options: LOSS, result: as<RecoveryPlan>() }),
  endTransactions: defineCommand({
    ...COMMON,
    name: 'endTransactions',
    needs: 'alter',
    options: {},
    result: as<EndedTransactions>(),
  }),
  /** The topics whose retention a restore or a recovery has paused. */
  pausedTopics: defineCommand({
    ...COMMON,
    at: 'controller',
    name: 'pausedTopics',
    needs: 'describe',
    options: {},
    result: as<{ readonly topics: readonly PausedTopic[] }>(),
  }),
  confirmRetention: defineCommand({
    ...COMMON,
    at: 'controller',
    name: 'confirmRetention',
    needs: 'alter',
    options: { topicIds: listOf(text) },
    result: as<{ readonly isDone: true }>(),
  }),
};

/** A topic with its effective configs. -1 means no limit. */
export interface PausedTopic {
  readonly name: string;
  readonly topicId: string;
  readonly cleanupPolicy: string;
  readonly retentionMs: number;
  readonly retentionBytes: number;
}

export interface RecoveryPlan {
  /** The data directories that are declared lost, and are fenced from then on. */
  readonly lost: readonly { readonly broker: number; readonly directoryId: string }[];
  /** The feature level that the cluster is raised to; null if it stays. */
  readonly raisesLevelTo: number | null;
  /** Null while the metadata has a leader. */
  readonly metadata: GroupRecovery | null;
  /** All that have no leader. */
  readonly partitions: readonly PartitionRecovery[];
  /** Whether the retention of topics is paused after this recovery. */
  readonly isRetentionPaused: boolean;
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
  /** No replica had written a file when the WALs were lost, so the partition was unused or new. */
  readonly hasNoFiles?: boolean;
}

export interface EndedTransactions {
  /** Null: a coordinator did not answer, ask again. */
  readonly ended: number | null;
}
