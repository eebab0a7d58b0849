/** An open transaction that cannot commit, because two of its batches had the same sequence number. */
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import { addPartitionsToTxnApi } from '../../src/kafka-protocol/messages/add-partitions-to-txn.ts';
import { initProducerIdApi } from '../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { ask } from './known-data.ts';

export async function writeVetoedTransaction(port: number, transactionalId: string): Promise<void> {
  const init = { transactionalId, transactionTimeoutMs: 900_000 };
  const { producerId, producerEpoch } = await ask(port, initProducerIdApi, 1, init);
  await ask(port, addPartitionsToTxnApi, 3, {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: 'transactions', partitions: [0] }],
  });
  // The leader epoch and the request's version are those of kafkajs, whose batches are compared by content.
  const header = { producerId, producerEpoch, baseSequence: 0, isTransactional: true, leaderEpoch: 0 };
  for (const expected of [ErrorCode.NONE, ErrorCode.INVALID_TXN_STATE]) {
    const records = encodeRecordBatch([{ timestamp: Date.now(), value: Buffer.from(`${expected}`) }], header);
    const topicData = [{ name: 'transactions', partitionData: [{ index: 0, records }] }];
    const { responses } = await ask(port, produceApi, 7, { transactionalId, acks: -1, timeoutMs: 10_000, topicData });
    const { errorCode } = responses[0]!.partitionResponses[0]!;
    if (errorCode !== expected) throw new Error(`Produce returned error ${errorCode} instead of ${expected}`);
  }
}
