import type { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../../../src/kafka-protocol/records.ts';

export function isAbortMarker(batch: RecordBatch): boolean {
  return batch.isControl && [...readRecords(batch)][0]!.key![3] === 0;
}

/** What counts of a whole log that was not compacted, by its markers alone. */
export function committedBatches(batches: readonly RecordBatch[]): RecordBatch[] {
  const committing = new Set<number>();
  const committed = batches.toReversed().filter((batch) => {
    if (!batch.isControl) return !batch.isTransactional || committing.has(batch.producerId);
    if (isAbortMarker(batch)) committing.delete(batch.producerId);
    else committing.add(batch.producerId);
    return false;
  });
  return committed.reverse();
}
