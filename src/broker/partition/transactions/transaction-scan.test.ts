import { expect, it } from 'vitest';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { fillerBatch } from '../log/filler-batch.ts';
import { writeInt64 } from '../log/stored-batch.ts';
import { ProducerStates } from '../producers/producer-states.ts';
import { controlBatch } from './control-batch.ts';
import { PartitionTransactions } from './partition-transactions.ts';
import { TransactionScan } from './transaction-scan.ts';

const write = (producerId: number) =>
  encodeRecordBatch([{ timestamp: 1 }], { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true });
const end = (producerId: number, isCommitted: boolean) =>
  controlBatch({ producerId, producerEpoch: 0, number: 1, isCommitted, coordinatorTerm: 1 }, 1);

/** One batch for each offset; undefined: compaction removed it. */
function abortedIn(...log: readonly (Uint8Array | undefined)[]) {
  const scan = new TransactionScan('committed');
  for (const [offset, bytes] of log.entries()) {
    if (bytes === undefined) continue;
    writeInt64(bytes, 0, offset);
    scan.add(RecordBatch.at(bytes)!);
  }
  return [...PartitionTransactions.decode(scan.finish(), new ProducerStates()).aborted.recent()];
}

it('finds what was aborted, and what never ended', () => {
  expect(abortedIn(write(1), write(2), write(1), end(2, true), end(1, false), write(2))).toEqual([
    { producerId: 1, firstOffset: 0, lastOffset: 4 },
    { producerId: 2, firstOffset: 5, lastOffset: 5 },
  ]);
});

it('takes what compaction left for committed', () => {
  expect(abortedIn(write(1), fillerBatch(1, 2, -1))).toEqual([]);
  expect(abortedIn(write(1), undefined, write(1), end(1, false))).toEqual([
    { producerId: 1, firstOffset: 2, lastOffset: 3 },
  ]);
});
