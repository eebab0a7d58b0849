import { expect, test } from 'vitest';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import type { produceApi } from '../kafka-protocol/messages/produce.ts';
import type { ClientRequest, Endpoint, KafkaClient } from './kafka-client.ts';
import type { OutgoingRecord } from './outgoing-record.ts';
import { Producer } from './producer.ts';
import { RequestError } from './request-error.ts';

const RECORD_COUNT_AT = 57;

interface SentBatch {
  readonly broker: number;
  readonly partition: number;
  readonly bytes: Buffer;
  readonly count: number;
}

/** A topic `t` behind a client whose time passes only in pauses. A broker's port is its id. */
class FakeTopic {
  leaders: number[];
  topicError: number = ErrorCode.NONE;
  lookups = 0;
  nowMs = 0;
  /** The error codes of the next batches. */
  readonly errors: number[] = [];
  readonly requests: SentBatch[][] = [];
  readonly #ends = new Map<number, number>();

  constructor(leaders: number[]) {
    this.leaders = leaders;
  }

  open(): Promise<Producer> {
    const client = {
      timeoutMs: 3000,
      clock: { monotonicMs: () => this.nowMs },
      pause: async () => {
        this.nowMs += 100;
      },
      ask: async () => ({ errorCode: ErrorCode.NONE, producerId: 7, producerEpoch: 0 }),
      metadata: async () => this.#describe(),
      metadataOf: async () => this.#describe(),
      askOnce: async (leader: Endpoint, request: ClientRequest<typeof produceApi>) => this.#produce(leader, request),
    };
    return Producer.open(client as unknown as KafkaClient, 't');
  }

  #describe(): object {
    this.lookups++;
    const brokers = [1, 2].map((nodeId) => ({ nodeId, host: 'broker', port: nodeId }));
    const all = this.leaders.map((leaderId, partitionIndex) => ({ leaderId, partitionIndex, leaderEpoch: 0 }));
    const partitions = this.topicError === ErrorCode.NONE ? all : [];
    return { brokers, topics: [{ name: 't', topicId: 'id', errorCode: this.topicError, partitions }] };
  }

  #produce({ port: broker }: Endpoint, { body }: ClientRequest<typeof produceApi>): object {
    const batches = body.topicData![0]!.partitionData!.map(({ index, records }): SentBatch => {
      const bytes = Buffer.from(records as Uint8Array);
      return { broker, partition: index!, bytes, count: bytes.readInt32BE(RECORD_COUNT_AT) };
    });
    this.requests.push(batches);
    const partitionResponses = batches.map(({ partition, count }) => {
      const errorCode = this.leaders[partition] === broker ? this.errors.shift() : ErrorCode.NOT_LEADER_OR_FOLLOWER;
      const baseOffset = this.#ends.get(partition) ?? 0;
      if (errorCode === undefined) this.#ends.set(partition, baseOffset + count);
      return { index: partition, errorCode: errorCode ?? ErrorCode.NONE, baseOffset };
    });
    return { responses: [{ partitionResponses }] };
  }
}

const recordsFor = (...partitions: number[]): OutgoingRecord[] =>
  partitions.map((partition) => ({ partition, timestamp: 0, value: Buffer.from('value') }));

test('a stream of sends looks leaders up again only after an error, after a pause, or on request', async () => {
  const topic = new FakeTopic([1]);
  const producer = await topic.open();
  topic.lookups = 0;
  const send = async (afterMs: number) => {
    topic.nowMs += afterMs;
    await producer.send(recordsFor(0));
    return { leader: topic.requests.at(-1)![0]!.broker, lookups: topic.lookups };
  };
  for (let turn = 0; turn < 5; turn++) expect(await send(600)).toEqual({ leader: 1, lookups: 1 });
  topic.leaders = [2];
  expect(await send(0)).toEqual({ leader: 2, lookups: 2 });
  expect(await send(2_000)).toEqual({ leader: 2, lookups: 3 });
  producer.forgetLeaders();
  expect(await send(0)).toEqual({ leader: 2, lookups: 4 });
});

test("a leader's batches share a request, and only a failed one is retried, byte for byte", async () => {
  const topic = new FakeTopic([1, 2, 1]);
  topic.errors.push(ErrorCode.REQUEST_TIMED_OUT);
  const stored = await (await topic.open()).send(recordsFor(0, 1, 2, 0));
  expect(stored.map(({ partition, offset }) => `${partition}@${offset}`)).toEqual(['0@0', '1@0', '2@0', '0@1']);
  expect(topic.requests.map((batches) => batches.map(({ partition }) => partition))).toEqual([[0, 2], [1], [0]]);
  expect(topic.requests[2]![0]!.bytes).toEqual(topic.requests[0]![0]!.bytes);
});

test('a batch that is too large is split, and a record that is too large alone fails', async () => {
  const topic = new FakeTopic([1]);
  const producer = await topic.open();
  topic.errors.push(ErrorCode.MESSAGE_TOO_LARGE);
  expect((await producer.send(recordsFor(0, 0, 0, 0))).map(({ offset }) => offset)).toEqual([0, 1, 2, 3]);
  expect(topic.requests.map(([batch]) => batch!.count)).toEqual([4, 2, 2]);
  topic.errors.push(ErrorCode.MESSAGE_TOO_LARGE);
  await expect(producer.send(recordsFor(0))).rejects.toEqual(new RequestError('t-0', ErrorCode.MESSAGE_TOO_LARGE));
});

test.each(['INVALID_RECORD', 'INVALID_TIMESTAMP', 'TOPIC_AUTHORIZATION_FAILED'] as const)(
  'after %s, no part of the batch is sent again, and later sends fail',
  async (name) => {
    const topic = new FakeTopic([1]);
    const producer = await topic.open();
    topic.errors.push(ErrorCode[name]);
    const advice = name === 'TOPIC_AUTHORIZATION_FAILED' ? 'It needs Write on the topic' : null;
    const error = new RequestError('t-0', ErrorCode[name], advice);
    await expect(producer.send(recordsFor(0, 0))).rejects.toEqual(error);
    await expect(producer.send(recordsFor(0))).rejects.toEqual(error);
    expect(topic.requests).toHaveLength(1);
  },
);

test('a producer that its partition has forgotten continues', async () => {
  const topic = new FakeTopic([1]);
  const producer = await topic.open();
  await producer.send(recordsFor(0));
  topic.errors.push(ErrorCode.UNKNOWN_PRODUCER_ID);
  expect(await producer.send(recordsFor(0))).toEqual([{ partition: 0, offset: 1 }]);
});

test.each([
  [-1, 't-0 has no leader'],
  [1, 't-0: NOT_ENOUGH_REPLICAS'],
])('with leader %i, a send fails after the timeout with a retriable "%s"', async (leader, message) => {
  const topic = new FakeTopic([leader]);
  topic.errors.push(...new Array<number>(100).fill(ErrorCode.NOT_ENOUGH_REPLICAS));
  await expect((await topic.open()).send(recordsFor(0))).rejects.toEqual(new Error(message));
  expect(topic.nowMs).toBe(3000);
});

test('a send to a deleted topic fails at once', async () => {
  const topic = new FakeTopic([1]);
  const producer = await topic.open();
  await producer.send(recordsFor(0));
  topic.errors.push(ErrorCode.UNKNOWN_TOPIC_ID);
  topic.topicError = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  await expect(producer.send(recordsFor(0))).rejects.toEqual(new RequestError('t-0', topic.topicError));
  expect(topic.nowMs).toBe(0);
});
