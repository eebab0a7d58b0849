/** Every record of one partition of the combined topic. Copies of the partition are checked against it. */
import type { UnknownOutcome } from '../../../../src/admin-api/restore.ts';
import { isAbortMarker } from '../../../../src/broker/partition/transactions/control-batch.ts';
import { iterateBatches, RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../../../../src/kafka-protocol/records.ts';
import { crc32c } from '../../../../src/std/crc32c.ts';
import type { OffsetRange } from '../../../../src/std/offset-range.ts';

interface Transaction {
  /** The offset of its marker. */
  endOffset: number;
  isCommitted: boolean;
}

interface Written {
  readonly key: string;
  /** Undefined: a tombstone. */
  readonly checksum: number | undefined;
  readonly transaction: Transaction | undefined;
}

export class KeyedHistory {
  /** In the order of offsets. */
  readonly #written = new Map<number, Written>();
  /** By producer. */
  readonly #open = new Map<number, Transaction>();
  /** Records below may have been compacted. */
  compactedTo = 0;

  add(baseOffset: number, bytes: Uint8Array): void {
    const batch = RecordBatch.at(bytes)!;
    const { producerId } = batch;
    const open = this.#open.get(producerId) ?? { endOffset: Number.POSITIVE_INFINITY, isCommitted: false };
    if (batch.isControl) {
      Object.assign(open, { endOffset: baseOffset, isCommitted: !isAbortMarker(batch) });
      this.#open.delete(producerId);
      return;
    }
    const transaction = batch.isTransactional ? open : undefined;
    if (transaction !== undefined) this.#open.set(producerId, transaction);
    for (const record of readRecords(batch)) {
      this.#written.set(baseOffset + record.offset - batch.baseOffset, { ...contentOf(record), transaction });
    }
  }

  has(offset: number, mustBeCommitted: boolean): boolean {
    const written = this.#written.get(offset);
    return written !== undefined && (!mustBeCommitted || isCommitted(written));
  }

  /** Compaction may have removed it: a later record has its key, or it is a tombstone. */
  mayBeGone(offset: number, compactedTo = this.compactedTo): boolean {
    const written = this.#written.get(offset);
    if (written === undefined || offset >= compactedTo) return false;
    if (written.checksum === undefined || !isCommitted(written)) return true;
    for (const [later, other] of this.#written) {
      if (later > offset && later < compactedTo && other.key === written.key && isCommitted(other)) return true;
    }
    return false;
  }

  /**
   * What is wrong with stored batches that stand for a range of offsets; undefined if nothing is. A restored topic
   * compacts by itself, up to `restored.compactedTo`, and that removes the transactions that the restore aborted.
   */
  flawOfBatches(
    { from, to }: OffsetRange,
    batches: Uint8Array,
    restored = { compactedTo: 0, end: to },
  ): string | undefined {
    const records = recordsIn(batches);
    const found = new Set(records.map(({ offset }) => offset));
    for (const [offset, written] of this.#written) {
      if (offset < from || offset >= to || found.has(offset)) continue;
      if (offset < restored.compactedTo && isOpenAt(written, restored.end)) continue;
      if (!this.mayBeGone(offset, Math.max(this.compactedTo, restored.compactedTo))) return `lacks offset ${offset}`;
    }
    return this.flawOfRecords(records);
  }

  /**
   * Like {@link flawOfView}, for batches as they are stored: with aborted records, and with open transactions. A
   * restored topic has aborted those, so it is read and compacted up to its end.
   */
  flawOfStored({ from, to }: OffsetRange, batches: Uint8Array, isRestored: boolean): string | undefined {
    const open = [...this.#written].find(([offset, written]) => offset < to && isOpenAt(written, to));
    const stable = isRestored || open === undefined ? to : open[0];
    const counts = (written: Written): boolean => isCommitted(written) && !isOpenAt(written, to);
    const records = recordsIn(batches).filter(({ offset }) => {
      const written = this.#written.get(offset);
      return offset >= from && offset < stable && (written === undefined || counts(written));
    });
    return this.flawOfRecords(records) ?? this.#flawOfKeys({ from, to: stable }, records, counts);
  }

  /**
   * Checks a read_committed consumer's view of a range. Each key must end with its last value, and a deleted key must
   * stay deleted. A transaction that was committed after the range must be complete or absent. A key's last record may
   * be absent if a restore has reported its transaction as `unknown`.
   */
  flawOfView(
    range: OffsetRange,
    records: readonly LogRecord[],
    unknown: readonly UnknownOutcome[] = [],
  ): string | undefined {
    const flaw = this.flawOfRecords(records);
    if (flaw !== undefined) return flaw;
    const read = records.map(({ offset }) => this.#written.get(offset)!);
    const aborted = read.findIndex((written) => !isCommitted(written));
    if (aborted !== -1) return `has offset ${records[aborted]!.offset}, which was not committed`;
    const seen = new Set(read.map(({ transaction }) => transaction));
    const counts = (written: Written): boolean =>
      isCommitted(written) && (!isOpenAt(written, range.to) || seen.has(written.transaction));
    return this.#flawOfKeys(range, records, counts, unknown);
  }

  flawOfRecords(records: readonly LogRecord[]): string | undefined {
    let previous = -1;
    for (const record of records) {
      const { offset } = record;
      const written = this.#written.get(offset);
      const { key, checksum } = contentOf(record);
      if (offset <= previous) return `has offset ${offset} after ${previous}`;
      if (written?.key !== key || written.checksum !== checksum)
        return `has another record at offset ${offset} than the log`;
      previous = offset;
    }
    return undefined;
  }

  #flawOfKeys(
    { from, to }: OffsetRange,
    records: readonly LogRecord[],
    counts: (written: Written) => boolean,
    unknown: readonly UnknownOutcome[] = [],
  ): string | undefined {
    const expected = new Map<string, number | undefined>();
    const isExcused = new Map<string, boolean>();
    for (const [offset, written] of this.#written) {
      if (offset < from || offset >= to || !counts(written)) continue;
      expected.set(written.key, written.checksum === undefined ? undefined : offset);
      const isReported = unknown.some(({ from, to }) => from <= offset && offset < to);
      isExcused.set(written.key, isReported && written.transaction !== undefined);
    }
    const found = new Map(
      records.map((record) => [textOf(record.key), record.value === null ? undefined : record.offset]),
    );
    for (const key of new Set([...expected.keys(), ...found.keys()])) {
      const [has, needs] = [found, expected].map((values) =>
        values.get(key) === undefined ? 'no value' : `the value of offset ${values.get(key)}`,
      );
      if (has !== needs && !isExcused.get(key))
        return `has ${has} for key ${key} instead of ${needs} (offsets ${from} to ${to})`;
    }
    return undefined;
  }
}

export function recordsIn(batches: Uint8Array): LogRecord[] {
  return [...iterateBatches(batches)].flatMap((batch) => (batch.isControl ? [] : readRecords(batch)));
}

function contentOf({ key, value }: LogRecord): Pick<Written, 'key' | 'checksum'> {
  return { key: textOf(key), checksum: value === null ? undefined : crc32c(value) };
}

function textOf(key: Uint8Array | null): string {
  return Buffer.from(key ?? []).toString();
}

function isCommitted({ transaction }: Written): boolean {
  return transaction?.isCommitted ?? true;
}

function isOpenAt({ transaction }: Written, end: number): boolean {
  return transaction !== undefined && transaction.endOffset >= end;
}
