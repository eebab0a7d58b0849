import * as v from 'valibot';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { listOffsets } from '../../client/list-offsets.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { createTopic, deleteTopic, expectSameTopic, topicIdOf } from '../../client/topics.ts';
import { countRecords } from '../records/count-records.ts';
import { change, INDEX, NAME, OFFSET, question } from './action.ts';
import { unreadBy } from './unread-by.ts';

/** A dialog does not wait for an offline partition to come back. */
const LOOKUP_MS = 3000;

export const TOPIC_ACTIONS = {
  createTopic: change(
    v.object({ topic: NAME, partitions: INDEX, retentionMs: v.optional(v.string()) }),
    async ({ topic, partitions, retentionMs }, { client }) => {
      const configs = retentionMs === undefined ? [] : [{ name: 'retention.ms', value: retentionMs }];
      await createTopic(client, topic, { partitions, configs });
      return `Topic \`${topic}\` created`;
    },
  ),

  planDeletion: question(v.object({ topic: NAME }), async ({ topic }, context) => {
    const { client } = context;
    const topicId = await topicIdOf(client, topic);
    const [starts, ends] = await Promise.all([
      offsetsOf(client, topic, 'earliest'),
      offsetsOf(client, topic, 'latest'),
    ]);
    const all = ends.map((to, partition) => ({ partition, from: starts[partition] ?? 0, to }));
    const online = all.flatMap(({ to, ...rest }) => (to === null ? [] : { ...rest, to }));
    const spans = all.map(({ to, ...rest }) => ({ ...rest, to: to ?? Number.POSITIVE_INFINITY }));
    return {
      topicId,
      /** Null for a partition that is offline. */
      ends,
      /** Without the offline partitions. */
      count: await countRecords(topic, online, context),
      unreadBy: unreadBy(topic, spans, context),
    };
  }),

  /** With `ends`, it keeps a topic that has got records since they were read. */
  deleteTopic: change(
    v.object({ topic: NAME, topicId: NAME, ends: v.optional(v.array(v.nullable(OFFSET))) }),
    async ({ topic, topicId, ends }, { client }) => {
      await expectSameTopic(client, topic, topicId);
      const now = ends === undefined ? [] : await offsetsOf(client, topic, 'latest');
      // A partition that is back or gone has changed too, because the user saw it as uncounted or counted.
      if (now.some((end, partition) => end !== ends?.[partition]))
        throw new Error(`Topic ${topic} was kept, because its records have changed since they were counted`);
      await deleteTopic(client, topic, topicId);
      return `Topic \`${topic}\` deleted`;
    },
  ),
};

async function offsetsOf(client: KafkaClient, topic: string, place: 'earliest' | 'latest'): Promise<(number | null)[]> {
  return listOffsets(client, await partitionsOf(client, topic), place, { timeoutMs: LOOKUP_MS });
}
