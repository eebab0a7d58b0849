/** The records that wait for their first attempt. */

import type { Isolation } from '../../broker/partition/partition-log.ts';
import type { OffsetRanges, ValuedRange } from '../../broker/partition/shares/offset-ranges.ts';
import type { Priority } from '../../kafka-protocol/job-kinds.ts';
import type { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import type { BatchSource } from './batch-source.ts';
import type { ShareHost } from './share-host.ts';

/** Records that a fetch may take, each with the number of its deliveries so far. */
export interface ReadyQueue {
  readonly offsets: {
    readonly size: number;
    firstFrom(offset: number): ValuedRange<number> | undefined;
    take(span: OffsetRange): unknown;
  };
  readonly source: BatchSource;
  /** The most that one fetch takes. Such a queue comes again later, without a limit. */
  readonly countMax?: number;
  /** False if the batch's records must wait after all. */
  mayTake?(batch: RecordBatch): boolean;
}

/** Records that are due for another attempt. */
export interface RetryQueue extends ReadyQueue {
  readonly offsets: OffsetRanges<number>;
}

export interface NewJobs {
  /** In the order in which a fetch takes from them. */
  readonly queues: readonly ReadyQueue[];
  /** The highest that a fetch could take. */
  readonly topPriority: Priority;
  /** This leader has touched no record from here on. */
  readonly nextOffset: number;
  /** The oldest job that waits for its key, or has no delay and waits for a member. */
  readonly backlogOffset: number;
  /** Configs have changed that were fixed at the start. */
  readonly isOutdated: boolean;
  dropDeleted(): void;
  /** To be called when the log, the group's records or the time may have changed. */
  review(): void;
  close(): void;
}

/** Whether deliveries depend on the records' headers or keys. */
export function needsScheduler({ log, state, configs }: ShareHost): boolean {
  const mode = log.delays?.mode;
  const hasDelays = mode === 'true' || (mode === 'auto' && state.traits.hasDelays) || state.blocks.size > 0;
  return hasDelays || log.jobs.notes.markedTo > state.startOffset || configs()['share.key.ordering.enable'];
}

export function isolationOf({ configs }: ShareHost): Isolation {
  return configs()['share.isolation.level'] === 'read_committed' ? 'committed' : 'uncommitted';
}

export function endOffsetOf(host: ShareHost): number {
  return isolationOf(host) === 'committed' ? host.log.lastStableOffset : host.log.highWatermark;
}
