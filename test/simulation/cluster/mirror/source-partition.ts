/** A partition of the source as Kafka would have it, with transactions and with what compaction leaves of batches. */
import type { Fetched } from '../../../../src/client/consumer/fetched-pieces.ts';
import { Codec } from '../../../../src/kafka-protocol/compression.ts';
import {
  RECORD_BATCH_HEADER_BYTES,
  RecordBatch,
  writeBatchHeader,
} from '../../../../src/kafka-protocol/record-batch.ts';
import {
  type BatchOptions,
  encodeRecordBatch,
  type LogRecord,
  type NewRecord,
  openCursor,
  readRecords,
} from '../../../../src/kafka-protocol/records.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { chooseCompression } from '../compression-choice.ts';

const PRODUCERS = [7, 8];
const FETCHED_BATCHES_MAX = 30;

interface Transaction {
  readonly producerId: number;
  readonly firstOffset: number;
  readonly records: LogRecord[];
}

export class SourcePartition {
  /** By offset, also those that are deleted. */
  readonly committed = new Map<number, LogRecord>();
  start: number;
  end: number;
  epoch = 3;
  readonly #random: SeededRandom;
  readonly #newRecord: () => NewRecord;
  readonly #batches: RecordBatch[] = [];
  readonly #open = new Map<number, Transaction>();
  readonly #aborted: (Transaction & { readonly lastOffset: number })[] = [];

  constructor(random: SeededRandom, start: number, newRecord: () => NewRecord) {
    this.#random = random;
    this.#newRecord = newRecord;
    this.start = start;
    this.end = start;
    if (random.chance(0.3)) return;
    this.#commit(this.#append(this.#records(3), {}));
    // DeleteRecords can end in the middle of a batch.
    if (start > 0) this.start += random.below(3);
    for (let left = random.below(40); left > 0; left--) this.grow();
  }

  get stable(): number {
    return Math.min(this.end, ...Array.from(this.#open.values(), ({ firstOffset }) => firstOffset));
  }

  grow(): void {
    const random = this.#random;
    const producerId = random.pick(PRODUCERS);
    if (random.chance(0.02)) this.epoch++;
    if (this.#open.has(producerId) && random.chance(0.5)) return this.#endTransaction(producerId);
    const records = this.#records(random.between(1, 5));
    if (random.chance(0.3)) {
      const transaction = this.#open.get(producerId) ?? { producerId, firstOffset: this.end, records: [] };
      this.#open.set(producerId, transaction);
      transaction.records.push(...this.#append(records, { producerId, producerEpoch: 0, isTransactional: true }));
      return;
    }
    const isCompacted = random.chance(0.4);
    if (isCompacted) this.end += random.below(4);
    const options = { producerId: random.pick([-1, 9]), isLogAppendTime: random.chance(0.1) };
    this.#commit(this.#append(records, options, isCompacted));
  }

  endTransactions(): void {
    for (const producerId of this.#open.keys()) this.#endTransaction(producerId);
  }

  fetch(from: number): Fetched {
    const { stable } = this;
    const batches = this.#batches
      .filter(({ lastOffset }) => lastOffset >= from && lastOffset < stable)
      .slice(0, this.#random.between(1, FETCHED_BATCHES_MAX));
    return {
      records: Buffer.concat(batches.map(({ bytes }) => bytes)),
      abortedTransactions: this.#aborted.filter(({ lastOffset }) => lastOffset >= from),
    };
  }

  #records(count: number): NewRecord[] {
    return Array.from({ length: count }, this.#newRecord);
  }

  #commit(records: readonly LogRecord[]): void {
    for (const record of records) this.committed.set(record.offset, record);
  }

  #endTransaction(producerId: number): void {
    const transaction = this.#open.get(producerId)!;
    const isCommitted = this.#random.chance(0.5);
    this.#open.delete(producerId);
    if (isCommitted) this.#commit(transaction.records);
    else this.#aborted.push({ ...transaction, lastOffset: this.end });
    const marker = { ...this.#newRecord(), key: Uint8Array.of(0, 0, 0, Number(isCommitted)), value: new Uint8Array(6) };
    this.#append([marker], { producerId, producerEpoch: 0, isTransactional: true, isControl: true });
  }

  /** Unlike Flotilla's, Kafka's compaction keeps a batch's last offset, even if no record is left. */
  #append(records: readonly NewRecord[], options: BatchOptions, isCompacted = false): LogRecord[] {
    const whole = RecordBatch.at(encodeRecordBatch(records))!;
    const kept: Uint8Array[] = [];
    for (const cursor = openCursor(whole); cursor.next();)
      if (!isCompacted || this.#random.chance(0.6)) kept.push(cursor.bytes);
    const { compression } = chooseCompression(this.#random, kept.length > 0);
    const body = compression?.compress(Buffer.concat(kept)) ?? Buffer.concat(kept);
    const bytes = Buffer.concat([whole.bytes.subarray(0, RECORD_BATCH_HEADER_BYTES), body]);
    writeBatchHeader(bytes, {
      ...options,
      baseOffset: this.end,
      leaderEpoch: this.epoch,
      codec: compression?.codec ?? Codec.none,
      lastOffsetDelta: whole.lastOffsetDelta,
      baseTimestamp: undefined,
      maxTimestamp: whole.maxTimestamp,
      recordCount: kept.length,
    });
    const batch = RecordBatch.at(bytes)!;
    this.#batches.push(batch);
    this.end = batch.lastOffset + 1;
    return readRecords(batch);
  }
}
