import type { ShareConfigs } from '../../broker/config/share-configs.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { DelayBlock } from '../../broker/partition/shares/delay-block.ts';
import type { ShareState } from '../../broker/partition/shares/share-state.ts';
import type { ShareTraits } from '../../broker/partition/shares/share-traits.ts';
import type { DueTime } from '../../std/due-time.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import type { WorkBudgets } from '../../std/work-budgets.ts';
import type { WindowBudget } from './batch-source.ts';

/** The surroundings of one share group on one partition, for one term of its leader. */
export interface ShareHost {
  readonly groupId: string;
  readonly log: Partition;
  readonly state: ShareState;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly budget: WindowBudget;
  readonly budgets: Pick<WorkBudgets, 'jobsPerBlock' | 'filled'>;
  /** group.share.partition.max.waiting.records, or less if many records wait in the broker's other partitions. */
  readonly waitingMax: () => number;
  /** How many jobs a scheduler reads before members need them. Delayed ones that lie further back count as backlog. */
  readonly lookahead: () => number;
  /** Stores a trait of the group, if it lacks it and the feature level allows it. */
  readonly addTrait: (trait: keyof ShareTraits) => void;
  readonly configs: () => ShareConfigs;
  /** The index of the metadata that the configs come from. */
  readonly metadataIndex: () => number;
  /** The cluster's time. */
  readonly stampMs: () => number;
  /** The time by which jobs are due. No minority of clocks can advance it. It is -Infinity while it is unknown. */
  readonly jobClockMs: () => number;
  /** When a delay or a backoff ends. That is its `runAtMs`, unless a test cluster has skipped time since it began. */
  readonly dueMsOf: DueTime;
  /** False for good once the term has ended, or the group's offsets have been reset or deleted. */
  readonly isCurrent: () => boolean;
  /** Waiting fetches should try again, for as long as records are `available`. Without that count, all of them should. */
  readonly wake: (available?: () => number) => void;
  /** The partition may need permits, or have something to report about them. */
  readonly reviewPermits: () => void;
  /** Starts again from the replicated state, as a new leader would. */
  readonly restart: () => void;
  /** The log has `found` jobs for this block, and nothing explains the difference. */
  readonly onBlockMismatch: (block: DelayBlock, found: number) => void;
  readonly onDeadRecords: () => void;
  readonly fail: (error: unknown) => void;
}
