import { isAbortMarker } from '../../../../src/broker/partition/transactions/control-batch.ts';
import type { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';

/** The committed batches of a complete, uncompacted log, judged by its markers alone. */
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
