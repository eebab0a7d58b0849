/**
 * Delayed jobs stay in the log, and a share group stores one block for thousands of them. The group still owes a record
 * within a block exactly if it has a time up to `lastMs`, and does not come before the block's `first` in the order of
 * time and offset.
 */

import type { OffsetRange } from '../../../std/offset-range.ts';
import { int32, int64, struct } from '../../calls/binary.ts';

export interface DelayedJob {
  readonly runAtMs: number;
  readonly offset: number;
}

export interface DelayBlock extends OffsetRange {
  /** The jobs that are still owed. */
  readonly count: number;
  readonly first: DelayedJob;
  /** The time of the last job. */
  readonly lastMs: number;
}

/** Moves jobs into and out of blocks in one step. */
export interface Rescheduling {
  /** Each replaces the block that it overlaps. One without jobs only removes it. */
  readonly blocks: readonly DelayBlock[];
  /** The records that enter the blocks. */
  readonly deferred: readonly OffsetRange[];
  /** The records that leave them, and are unfinished from now on. */
  readonly promoted: readonly OffsetRange[];
  /** How many jobs leave them because their records are deleted. */
  readonly deleted: number;
}

export const delayBlock = struct<DelayBlock>({
  from: int64,
  to: int64,
  count: int32,
  first: struct({ runAtMs: int64, offset: int64 }),
  lastMs: int64,
});

export function byRunAt(some: DelayedJob, other: DelayedJob): number {
  return some.runAtMs - other.runAtMs || some.offset - other.offset;
}

/** Whether the group still owes this job from the block's range. */
export function owes(block: DelayBlock, job: DelayedJob): boolean {
  return byRunAt(job, block.first) >= 0 && job.runAtMs <= block.lastMs;
}
