/** What goes into the scheduler's core, and what comes out. `docs/internals/queues.md` defines the words. */

import type { DelayBlock, DelayedJob, Rescheduling } from '../../../../broker/partition/shares/delay-block.ts';
import type { OffsetsView } from '../../../../broker/partition/shares/offset-ranges.ts';
import type { KindNote, Priority } from '../../../../kafka-protocol/job-kinds.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';

export interface Job {
  readonly offset: number;
  /** Undefined unless the job has a time and the topic has delays. */
  readonly runAtMs: number | undefined;
  /** Undefined unless the job has a key and the group is ordered. */
  readonly key: string | undefined;
  readonly priority: Priority;
  /** A schedule has added it, so it takes turns with all other jobs. */
  readonly isTick: boolean;
}

/** What a new leader takes over from the replicated state. */
export interface Inherited {
  /** No leader has touched a record from here on. */
  readonly nextOffset: number;
  readonly blocks: readonly DelayBlock[];
  /** The jobs that have been delivered and may run again. */
  readonly started: readonly OffsetRange[];
  /** The unfinished jobs that no leader has delivered. */
  readonly unstarted: readonly OffsetRange[];
}

export interface SchedulerOptions {
  readonly hasDelays: boolean;
  readonly isOrdered: boolean;
  /** A block is sealed once it has taken this many jobs. */
  readonly jobsPerBlock: number;
  readonly dueMsOf: (job: DelayedJob) => number;
}

/** The world at the moment of a step. */
export interface Situation {
  /** The time by which jobs are due. It is -Infinity while it is unknown. */
  readonly nowMs: number;
  /** A new job with a later time is given up. */
  readonly runAtMaxMs: number;
  readonly monotonicMs: number;
  readonly logStartOffset: number;
  /** The records before this offset are only in the bucket. */
  readonly localStartOffset: number;
  /** The group may read up to this offset. */
  readonly endOffset: number;
  /** How many jobs may be ready before members need them. Those from blocks count separately. */
  readonly lookahead: number;
  /** How many jobs may wait for their keys. */
  readonly blockedMax: number;
  /** Whether the records of further promoted jobs can be kept in memory until they are delivered. */
  readonly hasRoomForCopies: boolean;
  /** See broker/partition/jobs/kind-notes.ts. */
  readonly notes: { readonly markedTo: number; readonly prioritizedTo: number; stretchAt(from: number): KindNote };
  readonly cancelled: OffsetsView<true>;
  /** The average, which stands for the size of records that are not read. */
  readonly bytesPerJob: number;
}

export interface JobsRead {
  readonly purpose: 'started' | 'unstarted' | 'promoted' | 'backlog';
  /** In ascending order. */
  readonly ranges: readonly OffsetRange[];
}

/** The first jobs after the scheduler's `nextOffset`. */
export interface NewRecords {
  readonly jobs: readonly Job[];
  /** Where the next read continues. */
  readonly to: number;
  readonly sizeBytes: number;
}

export interface BlockJob extends DelayedJob {
  readonly isTransactional: boolean;
}

/** What the log has in the range of a block. */
export interface BlockRecords {
  /** The part of the block that was read. The rest had been deleted. */
  readonly range: OffsetRange;
  /** The records with a time, in ascending order. */
  readonly jobs: readonly BlockJob[];
  /** This also counts the records without a time. */
  readonly recordCount: number;
}

export type SchedulerEvent =
  /** The group's configs are confirmed. The core does nothing before that. */
  | { readonly kind: 'start' }
  /** The situation may have changed. */
  | { readonly kind: 'tick' }
  /** No job in these ranges will run again, so their keys are free. */
  | { readonly kind: 'ended'; readonly ranges: readonly OffsetRange[] }
  /** These jobs had ended, and are now unfinished again, as if they had never started. */
  | { readonly kind: 'revived'; readonly ranges: readonly OffsetRange[] }
  | { readonly kind: 'didReadNew'; readonly records: NewRecords }
  | { readonly kind: 'didReadJobs'; readonly read: JobsRead; readonly jobs: readonly Job[] }
  | { readonly kind: 'didReadBlock'; readonly block: DelayBlock; readonly records: BlockRecords }
  /** A change is rejected without effect if the log start has moved since it was proposed. */
  | { readonly kind: 'didReschedule'; readonly isApplied: boolean };

/** Each read and each `reschedule` gets one event in response. A read takes as long as it has to, and never fails. */
export type SchedulerEffect =
  | { readonly kind: 'readNew'; readonly range: OffsetRange; readonly jobsMax: number }
  | { readonly kind: 'readJobs'; readonly read: JobsRead }
  | { readonly kind: 'readBlock'; readonly block: DelayBlock; readonly range: OffsetRange }
  | { readonly kind: 'reschedule'; readonly change: Rescheduling }
  /** These jobs are in the core's memory from now on. They must be unfinished, and nowhere else. */
  | { readonly kind: 'admit'; readonly ranges: readonly OffsetRange[] }
  /** These offsets have no job, or a cancelled one, so they are finished. */
  | { readonly kind: 'skip'; readonly ranges: readonly OffsetRange[] }
  /** The times of these jobs are too far ahead, so they are dead. */
  | { readonly kind: 'reject'; readonly ranges: readonly OffsetRange[] }
  /** The records of these started jobs are gone, so they get no further attempt. */
  | { readonly kind: 'skipRetries'; readonly ranges: readonly OffsetRange[] }
  /** The log has `found` jobs for this block, and neither a deletion nor a transaction explains the difference. */
  | { readonly kind: 'reportMismatch'; readonly block: DelayBlock; readonly found: number }
  /** The core needs a tick within this time. Clocks can jump, so it also needs one every second. */
  | { readonly kind: 'setTimer'; readonly inMs: number };
