import { expect, test } from 'vitest';
import { type BatchOptions, encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { firstProducerEpoch, isKafkajsProduce, type Sender } from './known-clients.ts';

const MAX_TIMESTAMP_AT = 35;

function sender(apiVersion: number, apiVersionsVersion?: number, softwareName?: string): Sender {
  return { apiVersion, clientId: 'orders', connection: { openedMs: 0, apiVersionsVersion, softwareName } };
}

function batch(options: BatchOptions = {}, timestamp = 1): Buffer {
  const header = { leaderEpoch: 0, producerId: 7, producerEpoch: 0, baseSequence: 0, ...options };
  return Buffer.from(encodeRecordBatch([{ timestamp, value: null }], header));
}

test.each([
  ['kafkajs', 0, 60_000, sender(1)],
  ['kafkajs without a timeout, at its seed broker', 0, 0, sender(1, 2)],
  ['a repaired kafkajs', 0, 60_000, sender(3)],
  ['a client with another name', 0, 0, sender(4, 3, 'kgo')],
  ['sarama before its ApiVersions', 1, 0, sender(2)],
  ['sarama after its ApiVersions', 1, 0, sender(2, 3, 'sarama')],
])('%s starts at epoch %i, without a question to other brokers', async (_, epoch, transactionTimeoutMs, from) => {
  expect(await firstProducerEpoch(transactionTimeoutMs, from, () => expect.unreachable())).toBe(epoch);
});

test('an InitProducerId that both could have sent is taken for sarama unless kafkajs has started', async () => {
  expect(await firstProducerEpoch(0, sender(1), async () => true)).toBe(0);
  expect(await firstProducerEpoch(0, sender(1), async () => false)).toBe(1);
});

test.each([
  ['kafkajs', true, batch(), 7],
  ['kafkajs without idempotence', true, batch({ producerId: -1 }), 7],
  ['kafkajs in a transaction', true, batch({ producerEpoch: 2, isTransactional: true }), 7],
  ['kafkajs with the timestamp -1', true, batch({}, -1), 7],
  ['a repaired kafkajs', false, batch(), 8],
  ['Java 2.3', false, batch({ leaderEpoch: -1 }), 7],
  ['sarama', false, batch({ producerEpoch: 1 }), 7],
  ['sarama without idempotence', false, batch({ producerId: -1, producerEpoch: -1 }), 7],
  ['sarama 1.42', false, batch({ isTransactional: true }).fill(0xff, MAX_TIMESTAMP_AT, MAX_TIMESTAMP_AT + 8), 7],
  ['a client that truncates its batch', false, batch().subarray(0, 60), 7],
])("a Produce of %s gets kafkajs's rules: %s", (_, expected, records, version) => {
  const topicData = [
    {
      name: 'orders',
      topicId: '',
      partitionData: [{ index: 0, records, jobIds: new Uint8Array(0), partitionCount: -1, mirrorOf: '' }],
    },
  ];
  const request = { transactionalId: null, acks: -1, timeoutMs: 10_000, topicData };
  expect(isKafkajsProduce(request, sender(version))).toBe(expected);
});
