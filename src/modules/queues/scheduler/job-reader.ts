/** Reads the times and keys of jobs. A read that fails is repeated, because neither may be guessed. */

import pMap from 'p-map';
import type { Isolation } from '../../../broker/partition/partition-log.ts';
import { type RecordVisitor, type Scanned, scanRecords } from '../../../broker/partition/scan-records.ts';
import { sizeOf } from '../../../broker/partition/shares/offset-ranges.ts';
import { KIND, kindsOf, onlyPriorityOf } from '../../../kafka-protocol/job-kinds.ts';
import type { RecordCursor } from '../../../kafka-protocol/record-cursor.ts';
import { runAtOf } from '../../../kafka-protocol/run-at-header.ts';
import { crc32c } from '../../../std/crc32c.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { sleep } from '../../../std/sleep.ts';
import type { BatchSource } from '../batch-source.ts';
import type { ShareHost } from '../share-host.ts';
import { copyOfRecord } from '../unpacked-batch.ts';
import { clustersOf, READS_AT_ONCE } from './core/clusters.ts';
import type { BlockJob, BlockRecords, Job, NewRecords } from './core/types.ts';

const READ_BYTES = { perOffset: 1024, max: 256 * 1024 };
const RETRY_MS = 500;
/** A cluster with fewer jobs is not worth a window. */
const DENSE_JOBS = 32;
/** The rest of a longer key is hashed. Keys that collide only wait for each other. */
const KEY_BYTES_MAX = 128;

/** Ends the reads of a leader whose term is over. */
export class ReadsEndedError extends Error {}

/** What is fixed for the life of a scheduler. */
export interface SchedulerMode {
  readonly hasDelays: boolean;
  readonly isOrdered: boolean;
  readonly isolation: Isolation;
}

export interface ReadStall {
  readonly offset: number;
  readonly reason: string;
  /** On the monotonic clock. */
  readonly sinceMs: number;
}

export class JobReader {
  readonly #host: ShareHost;
  readonly #mode: SchedulerMode;
  readonly #stalls = new Map<OffsetRange, ReadStall>();

  constructor(host: ShareHost, mode: SchedulerMode) {
    this.#host = host;
    this.#mode = mode;
  }

  /** The read that has been failing for the longest time. */
  get stall(): ReadStall | undefined {
    const [oldest] = this.#stalls.values();
    return oldest;
  }

  async readNew(range: OffsetRange, jobsMax: number): Promise<NewRecords> {
    const jobs: Job[] = [];
    const scanned = await this.#scan(range, READ_BYTES.max, (offset, record) => {
      if (jobs.length >= jobsMax) return false;
      jobs.push(this.#jobOf(offset, record));
      return true;
    });
    return { ...scanned, jobs };
  }

  /** The jobs in these ranges, in ascending order. `source` gets copies of delayed ones that have few neighbours. */
  async readJobs(wanted: readonly OffsetRange[], source: BatchSource | undefined): Promise<Job[]> {
    const read = async (ranges: readonly OffsetRange[]): Promise<Job[]> => {
      const isSparse = sizeOf(ranges) < DENSE_JOBS;
      const jobs: Job[] = [];
      let at = 0;
      await this.#scanAll({ from: ranges[0]!.from, to: ranges.at(-1)!.to }, (offset, record, batch) => {
        while (ranges[at]!.to <= offset) at++;
        if (offset < ranges[at]!.from) return true;
        const job = this.#jobOf(offset, record);
        jobs.push(job);
        if (isSparse && job.runAtMs !== undefined && source?.hasRoomForCopies && this.#host.isCurrent())
          source.keepCopy(copyOfRecord(batch, record!));
        return true;
      });
      return jobs;
    };
    return (await pMap(clustersOf(wanted), read, { concurrency: READS_AT_ONCE })).flat();
  }

  async readBlock(range: OffsetRange): Promise<BlockRecords> {
    const jobs: BlockJob[] = [];
    let recordCount = 0;
    await this.#scanAll(range, (offset, record, { isTransactional }) => {
      const runAtMs = timeOf(record);
      if (runAtMs !== undefined) jobs.push({ runAtMs, offset, isTransactional });
      recordCount++;
      return true;
    });
    return { range, jobs, recordCount };
  }

  async #scanAll({ from, to }: OffsetRange, visit: RecordVisitor): Promise<void> {
    for (let next = from; next < to;) {
      const maxBytes = Math.min((to - next) * READ_BYTES.perOffset, READ_BYTES.max);
      next = (await this.#scan({ from: next, to }, maxBytes, visit)).to;
    }
  }

  /** Passes over deleted records. */
  async #scan(range: OffsetRange, maxBytes: number, visit: RecordVisitor): Promise<Scanned> {
    const { log, clock, timers, isCurrent } = this.#host;
    const sinceMs = clock.monotonicMs();
    try {
      while (range.from >= log.logStartOffset) {
        const scanned = await scanRecords(log, range, { maxBytes, isolation: this.#mode.isolation }, visit);
        if (typeof scanned === 'string') {
          this.#stalls.set(range, { offset: range.from, reason: scanned, sinceMs });
          await sleep(timers, RETRY_MS);
          // A read from a cache does not yield to the event loop by itself.
        } else await new Promise<void>((resolve) => timers.soon(resolve));
        if (!isCurrent()) throw new ReadsEndedError();
        if (typeof scanned !== 'string') return scanned;
      }
      return { to: Math.min(range.to, log.logStartOffset), sizeBytes: 0 };
    } finally {
      this.#stalls.delete(range);
    }
  }

  #jobOf(offset: number, record: RecordCursor | undefined): Job {
    const { hasDelays, isOrdered } = this.#mode;
    const key = isOrdered && record?.hasKey ? keyText(record.key!) : undefined;
    const kinds = record?.headerCount ? kindsOf(record) : KIND.normal;
    const runAtMs = hasDelays && kinds & KIND.timed ? timeOf(record) : undefined;
    const priority = kinds & KIND.normal ? 'normal' : onlyPriorityOf(kinds)!;
    return { offset, runAtMs, key, priority, isTick: (kinds & KIND.tick) !== 0 };
  }
}

function keyText(key: Uint8Array): string {
  const text = Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1', 0, KEY_BYTES_MAX);
  return key.length > KEY_BYTES_MAX ? `${text}${crc32c(key)}` : text;
}

/** A malformed time is from before the topic had delays, and means nothing. */
export function timeOf(record: RecordCursor | undefined): number | undefined {
  const runAtMs = record && runAtOf(record);
  return Number.isNaN(runAtMs) ? undefined : runAtMs;
}
