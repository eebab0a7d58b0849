/** Turns a dead-letter file back into slices, so that its records are encoded like those from the topic. */
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import type { RecordSlice } from './encoder.ts';
import type { LiveFile } from './live-files.ts';
import { readRejects, type StoredReject } from './read-rejects.ts';

export async function slicesOfRejects(file: LiveFile): Promise<readonly RecordSlice[]> {
  const slices: RecordSlice[] = [];
  for await (const rejects of readRejects(file)) {
    for (const reject of rejects) if (!reject.isDeleted) slices.push(sliceOf(reject));
  }
  return slices;
}

function sliceOf({ partition, offset, timestampMs, key, value, headers }: StoredReject): RecordSlice {
  const whole = headers === null && value !== null ? batchIn(value) : undefined;
  if (whole !== undefined) return { partition, from: offset, to: whole.lastOffset + 1, batches: [whole.bytes] };
  const batch = encodeRecordBatch([{ timestamp: timestampMs, key, value, headers: headers ?? [] }]);
  new DataView(batch.buffer, batch.byteOffset).setBigInt64(0, BigInt(offset));
  return { partition, from: offset, to: offset + 1, batches: [batch] };
}

/**
 * Splits slices into sets without overlapping offsets, as the encoder requires. A merged file can have an offset
 * several times if the topic was recreated.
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

/** A rejected record always has a headers field, even if empty. Without one, the value is an undecodable batch. */
function batchIn(value: Uint8Array): RecordBatch | undefined {
  try {
    return RecordBatch.at(value, 0);
  } catch {
    return undefined;
  }
}
