/** Empties a topic up to the offsets of its dry run, so records that arrive in between are kept. */
import * as v from 'valibot';
import { visibleTopicConfigs } from '../../client/configs.ts';
import { requireOffsets } from '../../client/list-offsets.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { deleteRecords, expectSameTopic, topicIdOf } from '../../client/topics.ts';
import { counted, listed } from '../format.ts';
import { countRecords } from '../records/count-records.ts';
import { sentenceOf } from '../sentence-of.ts';
import { sum } from '../sum.ts';
import { change, NAME, PartialChange, question, SPANS } from './action.ts';
import { unreadBy } from './unread-by.ts';

export const EMPTY_ACTIONS = {
  planEmpty: question(v.object({ topic: NAME }), async ({ topic }, context) => {
    const {
      client,
      watch: { picture },
    } = context;
    const topicId = await topicIdOf(client, topic);
    const partitions = await partitionsOf(client, topic);
    const starts = await requireOffsets(client, partitions, 'earliest');
    const ends = await requireOffsets(client, partitions, 'latest');
    const stableEnds = await requireOffsets(client, partitions, 'latest', { isolation: 'read_committed' });
    const spans = ends
      .map((to, partition) => ({ partition, from: starts[partition]!, to }))
      .filter(({ from, to }) => from < to);
    const after = (next: (partition: number) => number | undefined): number =>
      sum(spans, ({ partition, from, to }) => Math.max(0, to - Math.max(from, next(partition) ?? to)));
    const configs = await visibleTopicConfigs(client, topic);
    const exported = picture?.look.exports.find((each) => each.topic === topic);
    const isExported = exported !== undefined || configs.get('iceberg.enable') === 'true';
    return {
      topicId,
      spans,
      count: await countRecords(topic, spans, context),
      unreadBy: unreadBy(topic, spans, context),
      hasOpenTransaction: after((partition) => stableEnds[partition]) > 0,
      /** Undefined if this user may not see the configs. */
      policy: configs.get('cleanup.policy')?.trim(),
      isTiered: configs.get('remote.storage.enable') === 'true',
      /** An upper bound. Undefined unless the topic is exported. */
      unexported: isExported ? after((partition) => exported?.next[partition] ?? 0) : undefined,
    };
  }),

  emptyTopic: change(
    v.object({ topic: NAME, topicId: NAME, spans: v.pipe(SPANS, v.nonEmpty('The topic is already empty')) }),
    async ({ topic, topicId, spans }, { client }) => {
      await expectSameTopic(client, topic, topicId);
      const outcomes = await deleteRecords(
        client,
        spans.map(({ partition, to }) => ({ topic, partition, offset: to })),
      );
      const failure = outcomes.find((outcome) => outcome instanceof Error);
      if (failure === undefined) return `Topic \`${topic}\` emptied`;
      const failed = spans.filter((_, i) => outcomes[i] instanceof Error).map(({ partition }) => partition);
      if (failed.length === spans.length) throw failure;
      const done = `Only ${spans.length - failed.length} of ${counted(spans.length, 'partition')} of ${topic} emptied`;
      throw new PartialChange(`${done}. Try again for partition ${listed(failed, 10)} (${sentenceOf(failure)})`);
    },
  ),
};
