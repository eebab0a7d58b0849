import type { Reject } from './encoder.ts';
import type { LiveFile } from './live-files.ts';

const COLUMNS = [['partition'], ['offset'], ['timestamp'], ['key'], ['value'], ['headers']];

export interface StoredReject extends Omit<Reject, 'reason'> {
  /** A delete file covers the row. */
  readonly isDeleted: boolean;
}

/** Reads one file of a dead-letter table, in chunks of rows. */
export async function* readRejects(file: LiveFile): AsyncGenerator<readonly StoredReject[]> {
  for await (const { columns, isDeleted } of file.rows(COLUMNS)) {
    const [partitions, offsets, timestamps, keys, values, headers] = columns;
    yield partitions!.map((partition, row) => ({
      partition: Number(partition),
      offset: Number(offsets![row]),
      timestampMs: Number(BigInt(timestamps![row] as bigint | number) / 1000n),
      key: keys![row] as Uint8Array | null,
      value: values![row] as Uint8Array | null,
      headers: headers![row] as Uint8Array | null,
      isDeleted: isDeleted(row),
    }));
  }
}
