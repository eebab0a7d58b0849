/** The records that a partition has applied, and what became of their transactions: the truth for the checks. */
import { isAbortMarker } from '../../../../src/broker/partition/transactions/control-batch.ts';
import { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../../../src/kafka-protocol/records.ts';

const SPACE = 0x20;
const ZERO = 0x30;

export interface ReadRecord {
  readonly offset: number;
  readonly id: number;
  readonly key: number | undefined;
}

export interface StoredRecord extends ReadRecord {
  /** A record outside of transactions is committed. */
  state: 'open' | 'committed' | 'aborted';
}

export class StoredLog {
  readonly name: string;
  /** By offset; undefined for a marker. */
  readonly records: (StoredRecord | undefined)[] = [];
  /** By producer id. */
  readonly #open = new Map<number, StoredRecord[]>();

  constructor(name: string) {
    this.name = name;
  }

  get endOffset(): number {
    return this.records.length;
  }

  /** Takes the first batch of `bytes`. Returns its records. */
  append(bytes: Uint8Array): StoredRecord[] {
    const batch = RecordBatch.at(bytes)!;
    const open = this.#open.get(batch.producerId) ?? [];
    if (batch.isControl) {
      for (const record of open) record.state = isAbortMarker(batch) ? 'aborted' : 'committed';
      this.#open.delete(batch.producerId);
      this.records.push(undefined);
      return [];
    }
    const state = batch.isTransactional ? 'open' : 'committed';
    const added = recordsOf(batch).map(
      (record, at): StoredRecord => ({ ...record, offset: this.endOffset + at, state }),
    );
    this.records.push(...added);
    if (batch.isTransactional) this.#open.set(batch.producerId, [...open, ...added]);
    return added;
  }

  /** Whether compaction may have removed the record. */
  isSuperseded({ offset, key, state }: StoredRecord): boolean {
    if (state === 'aborted') return true;
    return this.records.findLastIndex((later) => later?.state === 'committed' && later.key === key) > offset;
  }
}

export function recordsOf(batch: RecordBatch): ReadRecord[] {
  return readRecords(batch).map(({ offset, key, value }) => ({
    offset,
    id: numberOf(value!),
    key: key === null ? undefined : numberOf(key),
  }));
}

/** The decimal number that the bytes begin with. */
function numberOf(bytes: Uint8Array): number {
  let number = 0;
  for (let at = 0; at < bytes.length && bytes[at] !== SPACE; at++) number = 10 * number + bytes[at]! - ZERO;
  return number;
}
