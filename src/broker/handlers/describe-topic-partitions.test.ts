import { beforeEach, expect, test } from 'vitest';
import { askHandler } from '../../../test/fakes/ask-handler.ts';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import type { EncodableRequestOf } from '../../kafka-protocol/api.ts';
import { describeTopicPartitionsApi } from '../../kafka-protocol/messages/describe-topic-partitions.ts';

let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker('max.request.partition.size.limit=4');
  broker.addTopic('c', [1]);
  broker.addTopic('a', [1, 2, undefined]);
  broker.addTopic('b', [2, 2]);
});

const ask = (names: string[], rest: Partial<EncodableRequestOf<typeof describeTopicPartitionsApi>> = {}) =>
  askHandler(broker, describeTopicPartitionsApi, 0, { topics: names.map((name) => ({ name })), ...rest });

/** Each page as text: `a01` is partitions 0 and 1 of topic a, and `x!3` is an error. */
async function pages(names: string[], responsePartitionLimit: number): Promise<string[]> {
  const all: string[] = [];
  let cursor: Awaited<ReturnType<typeof ask>>['nextCursor'] = null;
  do {
    const { topics, nextCursor } = await ask(names, { responsePartitionLimit, cursor });
    const texts = topics.map(({ name, errorCode, partitions }) =>
      errorCode === 0 ? name + partitions.map(({ partitionIndex }) => partitionIndex).join('') : `${name}!${errorCode}`,
    );
    all.push(texts.join(' '));
    cursor = nextCursor;
  } while (cursor !== null);
  return all;
}

test.each([
  [0, ['a0', 'a1', 'a2', 'b0', 'b1', 'c0']],
  [2, ['a01', 'a2 b0', 'b1 c0']],
  [3, ['a012', 'b01 c0']],
  [2000, ['a012 b0', 'b1 c0']],
])('pages through all topics with a limit of %i partitions', async (limit, expected) => {
  expect(await pages([], limit)).toEqual(expected);
});

test('reports each unknown or illegal name once, after asking the controller, and creates nothing', async () => {
  broker.onRefresh = () => void (broker.topics.has('new') || broker.addTopic('new', [1]));
  expect(await pages(['z', 'new', 'b', 'b', 'aa', 'no/name'], 2)).toEqual(['b01 aa!3', 'new0 no/name!17 z!3']);
  expect(broker.created).toEqual([]);
});

test('has the leaders, with lists of eligible replicas that are not null', async () => {
  broker.live.delete(3);
  expect((await ask(['a'])).topics).toMatchObject([
    {
      topicId: broker.topics.get('a')!.topicId,
      topicAuthorizedOperations: 3576,
      partitions: [
        {
          leaderId: 1,
          leaderEpoch: 5,
          isrNodes: [1, 2],
          offlineReplicas: [3],
          eligibleLeaderReplicas: [],
          lastKnownElr: [],
        },
        { leaderId: 2 },
        { leaderId: -1, errorCode: 5 },
      ],
    },
  ]);
});

test('hides topics that the client may not describe, also from the cursor', async () => {
  const rights = { has: (_: unknown, name?: string) => name !== 'b', hasSomewhere: () => true, operationsOn: () => 0 };
  broker.authorizer = { isEnabled: true, rightsOf: () => rights, isSuperUser: () => false };
  expect((await ask([], { responsePartitionLimit: 3 })).nextCursor).toEqual({ topicName: 'c', partitionIndex: 0 });
  expect(await pages(['a', 'b', 'c'], 4)).toEqual(['a012 c0 b!29']);
});

test.each([
  { topicName: 'b', partitionIndex: 0 },
  { topicName: 'a', partitionIndex: -1 },
])('rejects the cursor %j', async (cursor) => {
  expect((await ask(['a'], { cursor })).topics).toMatchObject([{ name: 'a', errorCode: 42 }]);
});
