/** Takes the records of a file of rejects for another try: as slices, so that they are encoded like those of the topic. */
import { RecordBatch } from '../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../kafka-protocol/records.ts';
import type { RecordSlice } from './encoder.ts';
import type { LiveFile } from './live-files.ts';

const COLUMNS = [['partition'], ['offset'], ['timestamp'], ['key'], ['value'], ['headers']];

export async function slicesOfRejects(file: LiveFile): Promise<readonly RecordSlice[]> {
  const slices: RecordSlice[] = [];
  for await (const { columns, isDeleted } of file.rows(COLUMNS)) {
    const [partitions, offsets, timestamps, keys, values, headers] = columns;
    for (const [row, partition] of partitions!.entries()) {
      if (isDeleted(row)) continue;
      const offset = Number(offsets![row]);
      const value = values![row] as Uint8Array | null;
      const ofRecord = headers![row] as Uint8Array | null;
      const whole = ofRecord === null && value !== null ? batchIn(value) : undefined;
      if (whole !== undefined) {
        slices.push({ partition: Number(partition), from: offset, to: whole.lastOffset + 1, batches: [whole.bytes] });
        continue;
      }
      const timestamp = Number(BigInt(timestamps![row] as bigint | number) / 1000n);
      const batch = encodeRecordBatch([
        { timestamp, key: keys![row] as Uint8Array | null, value, headers: ofRecord ?? [] },
      ]);
      new DataView(batch.buffer, batch.byteOffset).setBigInt64(0, BigInt(offset));
      slices.push({ partition: Number(partition), from: offset, to: offset + 1, batches: [batch] });
    }
  }
  return slices;
}

/**
 * Splits slices into sets that have each offset once, as the encoder requires. A merged file has an offset several times
 * if the topic was deleted and created again.
 */
export function withoutOverlaps(slices: readonly RecordSlice[]): RecordSlice[][] {
  const sets: RecordSlice[][] = [];
  for (const slice of slices.toSorted((a, b) => a.partition - b.partition || a.from - b.from)) {
    const fits = (last: RecordSlice): boolean => last.partition !== slice.partition || last.to <= slice.from;
    const set = sets.find((each) => fits(each.at(-1)!));
    if (set === undefined) sets.push([slice]);
    else set.push(slice);
  }
  return sets;
}

/** Every record has headers, if only none: without them the value is the batch that nobody could read. */
function batchIn(value: Uint8Array): RecordBatch | undefined {
  try {
    return RecordBatch.at(value, 0);
  } catch {
    return undefined;
  }
}
