import * as v from 'valibot';
import { alterConfigs, describeConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { requireOffsets } from '../../client/list-offsets.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { createTopic, deleteTopics } from '../../client/topics.ts';
import { countRecords } from '../records/count-records.ts';
import { sum } from '../sum.ts';
import { change, INDEX, NAME, question } from './action.ts';

const TOPIC = v.object({ topic: NAME });
/** A null value resets the config to the cluster's default. */
const SETTING = v.object({ topic: NAME, name: NAME, value: v.nullable(v.pipe(v.string(), v.maxBytes(32_767))) });

export const TOPIC_ACTIONS = {
  createTopic: change(
    v.object({ topic: NAME, partitions: INDEX, retentionMs: v.optional(v.string()) }),
    async ({ topic, partitions, retentionMs }, { client }) => {
      const configs = retentionMs === undefined ? [] : [{ name: 'retention.ms', value: retentionMs }];
      await createTopic(client, topic, { partitions, configs });
      return `Topic \`${topic}\` created`;
    },
  ),

  /** `ifUnused` is for undoing a creation, which must not delete records. */
  deleteTopic: change(v.object({ topic: NAME, ifUnused: v.boolean() }), async ({ topic, ifUnused }, { client }) => {
    if (ifUnused && (await offsetsOf(client, topic, 'latest')).some((end) => end > 0)) {
      throw new Error(`Topic ${topic} was kept: it now has records`);
    }
    await deleteTopics(client, [topic]);
    return `Topic \`${topic}\` deleted`;
  }),

  recordCount: question(TOPIC, async ({ topic }, context) => {
    const starts = await offsetsOf(context.client, topic, 'earliest');
    const ends = await offsetsOf(context.client, topic, 'latest');
    return countRecords(
      topic,
      starts.map((from, partition) => ({ partition, from, to: ends[partition]! })),
      context,
    );
  }),

  settings: question(TOPIC, ({ topic }, { client }) => describeConfigs(client, { kind: 'topic', name: topic })),

  /**
   * A dry run: validates the value and, for retention.ms, counts the records that would expire. Brokers delete whole
   * segments, which no API exposes, so immediate deletion is certain only for a partition that expires entirely.
   */
  planSetting: question(SETTING, async ({ topic, name, value }, context) => {
    const {
      client,
      watch: { picture },
    } = context;
    await alterConfigs(client, { kind: 'topic', name: topic }, [{ name, value }], { validateOnly: true });
    if (name !== 'retention.ms' || value === null) return {};
    const keepsAll = Number(value) < 0 || picture?.storage.retentions.get(topic) === 'compacted';
    const cutMs = keepsAll ? 0 : Math.max(0, client.clock.wallMs() - Number(value));
    const [starts, cuts, ends, configs] = await Promise.all([
      offsetsOf(client, topic, 'earliest'),
      offsetsOf(client, topic, cutMs || 'earliest'),
      offsetsOf(client, topic, 'latest'),
      describeConfigs(client, { kind: 'topic', name: topic }),
    ]);
    const expired = cuts.map((to, partition) => ({ partition, from: starts[partition]!, to }));
    const count = (isWhole: boolean) =>
      countRecords(
        topic,
        expired.filter(({ partition, to }) => isWhole === to >= ends[partition]!),
        context,
      );
    const [atOnce, later] = await Promise.all([count(true), count(false)]);
    const config = (wanted: string) => configs.find((each) => each.name === wanted)?.value;
    const hasDelays = config('delayed.delivery.enable') === 'true';
    const unread = [...(picture?.history.groups ?? [])].filter(([, { positions }]) =>
      positions.some((each) => each.topic === topic && each.next < cuts[each.partition]!),
    );
    return {
      loss: {
        cutMs,
        records: atOnce.records + later.records,
        isExact: atOnce.isExact && later.isExact,
        atOnce: hasDelays ? 0 : atOnce.records,
        share:
          sum(expired, ({ from, to }) => Math.max(0, to - from)) /
          (sum(ends.entries(), ([i, end]) => end - starts[i]!) || 1),
        segmentMs: Number(config('segment.ms')),
        isExported: config('iceberg.enable') === 'true',
        hasDelays,
        unreadBy: unread.map(([group]) => group),
      },
    };
  }),

  changeSetting: change(SETTING, async ({ topic, name, value }, { client }) => {
    await alterConfigs(client, { kind: 'topic', name: topic }, [{ name, value }]);
    return `\`${name}\` of \`${topic}\` is now ${value ?? 'the cluster default'}`;
  }),
};

async function offsetsOf(client: KafkaClient, topic: string, place: 'earliest' | 'latest' | number): Promise<number[]> {
  return requireOffsets(client, await partitionsOf(client, topic), place);
}
