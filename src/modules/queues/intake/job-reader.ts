/** Reads the times and keys of jobs. A read that fails is repeated, because neither may be guessed. */
import pMap from 'p-map';
import type { Isolation } from '../../../broker/partition/partition-log.ts';
import { type RecordVisitor, type Scanned, scanRecords } from '../../../broker/partition/scan-records.ts';
import { sizeOf } from '../../../broker/partition/shares/offset-ranges.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import type { RecordCursor } from '../../../kafka-protocol/record-cursor.ts';
import { encodeRecordBatch, recordAt } from '../../../kafka-protocol/records.ts';
import { runAtOf } from '../../../kafka-protocol/run-at-header.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { sleep } from '../../../std/sleep.ts';
import type { BatchSource } from '../batch-source.ts';
import type { ShareHost } from '../share-host.ts';
import { IntakeEndedError } from './intake-ended-error.ts';
import { keyText } from './key-lines.ts';

export const READS_AT_ONCE = 4;
const READ_BYTES = { perOffset: 1024, max: 256 * 1024 };
const RETRY_MS = 500;
/** Wanted offsets share their reads unless this many lie between them. A cluster below `denseJobs` is not worth a window. */
const CLUSTER = { gapMax: 256, offsetsMax: 4096, denseJobs: 32 };

/** What is fixed for the life of an intake. */
export interface IntakeMode {
  readonly hasDelays: boolean;
  readonly isOrdered: boolean;
  readonly isolation: Isolation;
}

export interface Job {
  readonly offset: number;
  /** Undefined unless the job has a time and the topic has delays. */
  readonly runAtMs: number | undefined;
  /** Undefined unless the job has a key and the group is ordered. */
  readonly key: string | undefined;
}

export interface ReadStall {
  readonly offset: number;
  readonly reason: string;
  /** On the monotonic clock. */
  readonly sinceMs: number;
}

export class JobReader {
  readonly #host: ShareHost;
  readonly #mode: IntakeMode;
  readonly #stalls = new Map<OffsetRange, ReadStall>();

  constructor(host: ShareHost, mode: IntakeMode) {
    this.#host = host;
    this.#mode = mode;
  }

  /** The read that has been failing for the longest time. */
  get stall(): ReadStall | undefined {
    const [oldest] = this.#stalls.values();
    return oldest;
  }

  /** The first jobs of the span. They are all from between the same two skips of a test's time. */
  async readFirst(span: OffsetRange, jobsMax: number): Promise<Scanned & { readonly jobs: readonly Job[] }> {
    const { skippedMsAt } = this.#host;
    const jobs: Job[] = [];
    const scanned = await this.#scan(span, READ_BYTES.max, (offset, record) => {
      if (jobs.length >= jobsMax || skippedMsAt?.(offset) !== skippedMsAt?.(span.from)) return false;
      jobs.push(this.#jobOf(offset, record));
      return true;
    });
    return { ...scanned, jobs };
  }

  /** The jobs in these clusters, in ascending order. `source` gets copies of delayed ones that have few neighbours. */
  async readClusters(clusters: readonly (readonly OffsetRange[])[], source?: BatchSource): Promise<Job[]> {
    const read = async (spans: readonly OffsetRange[]): Promise<Job[]> => {
      const isSparse = sizeOf(spans) < CLUSTER.denseJobs;
      const jobs: Job[] = [];
      let at = 0;
      await this.scanAll({ from: spans[0]!.from, to: spans.at(-1)!.to }, (offset, record, batch) => {
        while (spans[at]!.to <= offset) at++;
        if (offset < spans[at]!.from) return true;
        const job = this.#jobOf(offset, record);
        jobs.push(job);
        if (isSparse && job.runAtMs !== undefined && source?.hasRoomForSingles && this.#host.isCurrent())
          source.keepSingle(singleOf(batch, record!));
        return true;
      });
      return jobs;
    };
    return (await pMap(clusters, read, { concurrency: READS_AT_ONCE })).flat();
  }

  async scanAll({ from, to }: OffsetRange, visit: RecordVisitor): Promise<void> {
    for (let next = from; next < to; ) {
      const maxBytes = Math.min((to - next) * READ_BYTES.perOffset, READ_BYTES.max);
      next = (await this.#scan({ from: next, to }, maxBytes, visit)).to;
    }
  }

  /** Passes over deleted records. */
  async #scan(span: OffsetRange, maxBytes: number, visit: RecordVisitor): Promise<Scanned> {
    const { log, clock, timers, isCurrent } = this.#host;
    const sinceMs = clock.monotonicMs();
    try {
      while (span.from >= log.logStartOffset) {
        const scanned = await scanRecords(log, span, { maxBytes, isolation: this.#mode.isolation }, visit);
        if (typeof scanned === 'string') {
          this.#stalls.set(span, { offset: span.from, reason: scanned, sinceMs });
          await sleep(timers, RETRY_MS);
          // A read from a cache does not yield to the event loop by itself.
        } else await new Promise<void>((resolve) => timers.soon(resolve));
        if (!isCurrent()) throw new IntakeEndedError();
        if (typeof scanned !== 'string') return scanned;
      }
      return { to: Math.min(span.to, log.logStartOffset), sizeBytes: 0 };
    } finally {
      this.#stalls.delete(span);
    }
  }

  /** A malformed time is from before the topic had delays, and means nothing. */
  #jobOf(offset: number, record: RecordCursor | undefined): Job {
    const { hasDelays, isOrdered } = this.#mode;
    const runAtMs = hasDelays && record ? runAtOf(record) : undefined;
    const key = isOrdered && record?.hasKey ? keyText(record.key!) : undefined;
    return { offset, runAtMs: Number.isNaN(runAtMs) ? undefined : runAtMs, key };
  }
}

/** Groups ascending spans into those that are read together. */
export function clustersOf(spans: readonly OffsetRange[]): OffsetRange[][] {
  const clusters: OffsetRange[][] = [];
  for (const span of spans) {
    for (let from = span.from; from < span.to; from += CLUSTER.offsetsMax) {
      const to = Math.min(span.to, from + CLUSTER.offsetsMax);
      const last = clusters.at(-1);
      if (last && from - last.at(-1)!.to <= CLUSTER.gapMax && to - last[0]!.from <= CLUSTER.offsetsMax)
        last.push({ from, to });
      else clusters.push([{ from, to }]);
    }
  }
  return clusters;
}

function singleOf(batch: RecordBatch, cursor: RecordCursor): RecordBatch {
  const { leaderEpoch, isLogAppendTime } = batch;
  const record = recordAt(batch, cursor);
  return RecordBatch.at(encodeRecordBatch([record], { baseOffset: record.offset, leaderEpoch, isLogAppendTime }))!;
}
