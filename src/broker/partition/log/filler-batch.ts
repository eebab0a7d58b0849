import { NO_TIMESTAMP, writeBatchHeader } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';

const COMMIT_KEY = Uint8Array.of(0, 0, 0, 1);
const NO_COORDINATOR = new Uint8Array(6);

/** A control batch that fills an offset range. Clients skip it. Compaction stores it, so its bytes must not change. */
export function fillerBatch(baseOffset: number, nextOffset: number, leaderEpoch: number): Uint8Array {
  const batch = encodeRecordBatch([{ timestamp: NO_TIMESTAMP, key: COMMIT_KEY, value: NO_COORDINATOR }]);
  writeBatchHeader(batch, {
    baseOffset,
    leaderEpoch,
    isControl: true,
    lastOffsetDelta: nextOffset - 1 - baseOffset,
    baseTimestamp: NO_TIMESTAMP,
    maxTimestamp: NO_TIMESTAMP,
    recordCount: 1,
  });
  return batch;
}
