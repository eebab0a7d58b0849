/** What the stories about recompression share. They avoid gzip and zstd, whose bytes depend on the version of Node. */
import type { Connection } from '../../../../src/client/connection.ts';
import { compress } from '../../../../src/kafka-protocol/compress.ts';
import { Codec } from '../../../../src/kafka-protocol/compression.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { NO_TIMESTAMP } from '../../../../src/kafka-protocol/record-batch.ts';
import { type BatchOptions, encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { ledgerRecord } from '../../cluster/transactions/transaction-ledger.ts';
import type { StoryCluster } from '../story-cluster.ts';

const TIMEOUT_MS = 3_000;

export interface Produced {
  readonly errorCode: number;
  readonly baseOffset: number;
}

/** One record. `padding` adds bytes that compress well. */
export function batchOf(value: number, codec: Codec, options: BatchOptions = {}, padding = 0): Uint8Array {
  const record = { timestamp: NO_TIMESTAMP, value: Buffer.from(ledgerRecord(value, value, padding).value!) };
  const compression =
    codec === Codec.none ? undefined : { codec, compress: (bytes: Uint8Array) => compress(codec, bytes, 0) };
  return encodeRecordBatch([record], { ...options, compression });
}

/** Does not wait for earlier requests. A lost connection counts as NETWORK_EXCEPTION. */
export async function send(
  connection: Connection,
  name: string,
  records: Uint8Array,
  transactionalId: string | null = null,
): Promise<Produced> {
  const body = {
    transactionalId,
    acks: -1,
    timeoutMs: TIMEOUT_MS,
    topicData: [{ name, partitionData: [{ index: 0, records }] }],
  };
  const response = await connection.request(produceApi, 9, body, 2 * TIMEOUT_MS).catch(() => undefined);
  return response?.responses[0]?.partitionResponses[0] ?? { errorCode: ErrorCode.NETWORK_EXCEPTION, baseOffset: -1 };
}

export async function newProducer({ client }: StoryCluster): Promise<BatchOptions> {
  for (;;) {
    const answer = await client.ask(initProducerIdApi, 1, { transactionalId: null, transactionTimeoutMs: 60_000 });
    if (answer?.errorCode === ErrorCode.NONE)
      return { producerId: answer.producerId, producerEpoch: answer.producerEpoch };
    client.switchBroker();
    await client.sleep(50);
  }
}
