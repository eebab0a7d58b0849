/** Transaction markers in Kafka's format. */

import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../kafka-protocol/records.ts';
import type { TransactionEnd } from '../transaction.ts';
import { type AbortBlock, blockHeader } from './abort-block.ts';

const ABORT = 0;
const COMMIT = 1;

/**
 * Every replica builds the marker itself, so its bytes must not change between releases.
 *
 *     key   = version int16 (0) | type int16: 0 abort, 1 commit
 *     value = version int16 (0) | coordinator epoch int32
 */
export function controlBatch(end: TransactionEnd, timestampMs: number, block?: AbortBlock): Uint8Array {
  const key = Buffer.alloc(4);
  key.writeInt16BE(end.isCommitted ? COMMIT : ABORT, 2);
  const value = Buffer.alloc(6);
  value.writeInt32BE(end.coordinatorTerm | 0, 2);
  const { producerId, producerEpoch } = end;
  return encodeRecordBatch([{ timestamp: timestampMs, key, value, headers: block && [blockHeader(block)] }], {
    producerId,
    producerEpoch,
    isTransactional: true,
    isControl: true,
  });
}

export function isAbortMarker(batch: RecordBatch): boolean {
  return batch.isControl && [...readRecords(batch)][0]!.key![3] === ABORT;
}
