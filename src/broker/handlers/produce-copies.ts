/** Hands a mirror's batches to their partition. One that follows a rejected batch is rejected too, because of its offset. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { BATCH_HEADER_BYTES, storedSizeBytes } from '../partition/log/stored-batch.ts';
import type { PartitionLog, ProduceOptions, ProduceResult } from '../partition/partition-log.ts';

/** The result is the first failure, or else that of the first batch. */
export function produceCopies(
  log: Pick<PartitionLog, 'produce'>,
  records: Uint8Array,
  options: ProduceOptions,
  done: (result: ProduceResult) => void,
): void {
  const batches = split(records);
  const results: ProduceResult[] = [];
  let open = batches.length;
  for (const [at, batch] of batches.entries()) {
    log.produce(batch, options, (result) => {
      results[at] = result;
      if (--open === 0) done(results.find(({ errorCode }) => errorCode !== ErrorCode.NONE) ?? results[0]!);
    });
  }
}

/** A malformed rest stays in one piece, which validation rejects. */
function split(records: Uint8Array): Uint8Array[] {
  const batches: Uint8Array[] = [];
  let rest = records;
  while (rest.length >= BATCH_HEADER_BYTES) {
    const sizeBytes = storedSizeBytes(rest, 0);
    if (sizeBytes < BATCH_HEADER_BYTES || sizeBytes >= rest.length) break;
    batches.push(rest.subarray(0, sizeBytes));
    rest = rest.subarray(sizeBytes);
  }
  return [...batches, rest];
}
