/** The records of one partition that the worker has acquired, until their acknowledgements are confirmed. */
import { RequestError } from '../client/request-error.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { ACKNOWLEDGE_TYPE, type AcknowledgementBatch } from '../kafka-protocol/messages/share-fetch.ts';
import { iterateBatches, type RecordBatch } from '../kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../kafka-protocol/records.ts';
import { counted } from '../std/counted.ts';
import { messageOf } from '../std/message-of.ts';
import type { Member } from './membership.ts';
import type { Target } from './routes.ts';

/** A compressed batch arrives whole with each of its records. One batch has the new records, and one the retries. */
const CACHED_BATCHES = 2;

export interface Lock {
  readonly partition: number;
  readonly offset: number;
  readonly attempt: number;
  readonly lost: AbortController;
  /** Undefined while the job runs. */
  outcome: Exclude<keyof typeof ACKNOWLEDGE_TYPE, 'renew'> | undefined;
  renewedMs: number;
  /** The most acknowledgements that a request with this one may have for the partition. */
  lotSize: number;
}

interface Fetched {
  readonly records: Uint8Array | null;
  readonly acquiredRecords: readonly { firstOffset: number; lastOffset: number; deliveryCount: number }[];
}

export class PartitionLocks {
  readonly target: Target;
  readonly #name: string;
  readonly #report: Member['report'];
  readonly #locks = new Map<number, Lock>();
  #sent: (readonly [Lock, Lock['outcome']])[] = [];
  #decoded: { readonly bytes: Uint8Array; readonly records: readonly LogRecord[] }[] = [];

  constructor(target: Target, { topic, report }: Member) {
    this.target = target;
    this.#name = `${topic}-${target.partition}`;
    this.#report = report;
  }

  get size(): number {
    return this.#locks.size;
  }

  /** Returns the jobs. An offset without a record is a gap, and one whose batch cannot be read is released. */
  acquire({ records, acquiredRecords }: Fetched, nowMs: number): [Lock, LogRecord][] {
    const { partition } = this.target;
    const acquired = new Map<number, Lock>();
    for (const { firstOffset, lastOffset, deliveryCount: attempt } of acquiredRecords) {
      for (let offset = firstOffset; offset <= lastOffset; offset++)
        acquired.set(offset, {
          partition,
          offset,
          attempt,
          lost: new AbortController(),
          outcome: 'gap',
          renewedMs: nowMs,
          lotSize: Infinity,
        });
    }
    this.lose('The broker delivered the same offsets again', ({ offset }) => acquired.has(offset));
    const jobs: [Lock, LogRecord][] = [];
    for (const batch of iterateBatches(records ?? new Uint8Array())) {
      try {
        for (const record of this.#decode(batch)) {
          const lock = acquired.get(record.offset);
          if (lock === undefined) continue;
          lock.outcome = undefined;
          jobs.push([lock, record]);
        }
      } catch (error) {
        const { baseOffset, lastOffset } = batch;
        for (const [offset, lock] of acquired)
          if (offset >= baseOffset && offset <= lastOffset) lock.outcome = 'release';
        this.#report(
          new Error(`Offsets ${baseOffset} to ${lastOffset} of ${this.#name} cannot be read. ${messageOf(error)}`),
        );
      }
    }
    for (const [offset, lock] of acquired) this.#locks.set(offset, lock);
    return jobs;
  }

  has(matches: (lock: Lock) => boolean): boolean {
    for (const lock of this.#locks.values()) if (matches(lock)) return true;
    return false;
  }

  /** The outcomes of finished jobs, and renewals for the locks that are not newer than `renewUpToMs`. */
  nextAcknowledgements(renewUpToMs: number): AcknowledgementBatch[] {
    const due = [...this.#locks.values()].filter((lock) => lock.outcome !== undefined || lock.renewedMs <= renewUpToMs);
    const lot = due.slice(
      0,
      due.reduce((least, { lotSize }) => Math.min(least, lotSize), due.length),
    );
    this.#sent = lot.sort((a, b) => a.offset - b.offset).map((lock) => [lock, lock.outcome]);
    const batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = [];
    for (const { offset, outcome } of lot) {
      const last = batches.at(-1);
      const type = ACKNOWLEDGE_TYPE[outcome ?? 'renew'];
      if (last?.lastOffset === offset - 1 && last.acknowledgeTypes[0] === type) last.lastOffset = offset;
      else batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] });
    }
    return batches;
  }

  /** One lost lock fails all acknowledgements of its partition, so they are sent again in halves. */
  confirm(code: number, message: string | null, sentMs: number): void {
    const sent = new Map(this.#sent.splice(0));
    if (code === ErrorCode.NONE) {
      for (const [lock, outcome] of sent) {
        if (outcome !== undefined) this.#locks.delete(lock.offset);
        else {
          lock.renewedMs = sentMs;
          lock.lotSize = Infinity;
        }
      }
    } else if (code === ErrorCode.INVALID_RECORD_STATE && sent.size > 1) {
      for (const lock of sent.keys()) lock.lotSize = Math.ceil(sent.size / 2);
    } else this.lose(new RequestError('The acknowledgement failed', code, message).message, (lock) => sent.has(lock));
  }

  lose(reason: string, matches: (lock: Lock) => boolean = () => true): void {
    const lost = [...this.#locks.values()].filter(matches);
    if (lost.length === 0) return;
    const error = new Error(
      `The worker lost the lock of ${counted(lost.length, 'job')} in ${this.#name}, which may run again. ${reason}`,
    );
    for (const lock of lost) {
      this.#locks.delete(lock.offset);
      if (lock.outcome === undefined) lock.lost.abort(error);
    }
    this.#report(error);
  }

  #decode(batch: RecordBatch): readonly LogRecord[] {
    // Different parts of one batch can have the same header, checksum included.
    let decoded = this.#decoded.find(({ bytes }) => Buffer.compare(bytes, batch.bytes) === 0);
    if (decoded === undefined && !batch.isCrcValid()) throw new Error('Their checksum is wrong');
    decoded ??= { bytes: batch.bytes, records: batch.isControl ? [] : readRecords(batch) };
    this.#decoded = [decoded, ...this.#decoded.filter((each) => each !== decoded)].slice(0, CACHED_BATCHES);
    return decoded.records;
  }
}
