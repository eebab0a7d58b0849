import * as v from 'valibot';
import { Producer } from '../../client/producer.ts';
import { readPartitions } from '../../client/read-partitions.ts';
import { nameOf, partitionsOf } from '../../client/topic-partition.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';
import type { Context } from '../context.ts';
import { DAY_MS, MINUTE_MS, whole } from '../format.ts';
import { countByTime } from '../records/count-by-time.ts';
import { excerptOf, type RecordRow } from '../records/record-row.ts';
import { POLL_MS } from '../watch/poll.ts';
import { change, INDEX, NAME, OFFSET, question } from './action.ts';
import { STREAMS } from './streams.ts';

const PLACE = v.object({ topic: NAME, partition: INDEX, offset: OFFSET });
const FIRST_BYTES = 24_000;
/** The rest of a larger value is available only as a download. */
const SHOWN_BYTES_MAX = 4_000_000;
const KEY_BYTES = 2000;
const HEADERS_MAX = 100;

export const RECORD_ACTIONS = {
  record: question(v.object({ ...PLACE.entries, isWhole: v.boolean() }), async (input, context) => {
    const { key, value, headers } = await readRecord(input, context);
    return {
      key: excerptOf(key, KEY_BYTES),
      value: excerptOf(value, input.isWhole ? SHOWN_BYTES_MAX : FIRST_BYTES),
      headers: headers
        .slice(0, HEADERS_MAX)
        .map((each) => ({ name: each.key.slice(0, KEY_BYTES), value: excerptOf(each.value, KEY_BYTES) })),
      moreHeaders: Math.max(0, headers.length - HEADERS_MAX),
    };
  }),

  newestRecords: question(v.object({ topic: NAME }), async ({ topic }, context) => {
    const newest: RecordRow[] = [];
    for await (const { rows, problems } of STREAMS.search.run(
      { topic, text: '', from: 'newest', at: 0, limit: 6 },
      context,
    )) {
      if (problems.length > 0) throw new Error(problems[0]);
      newest.push(...rows);
    }
    return newest;
  }),

  valueAsBase64: question(PLACE, async (input, context) =>
    Buffer.from((await readRecord(input, context)).value ?? []).toString('base64'),
  ),

  histogram: question(v.object({ topic: NAME }), async ({ topic }, context) => {
    const period = { untilMs: context.client.clock.wallMs(), spanMs: DAY_MS, steps: [96, 48, 24, 12] };
    return countByTime(await partitionsOf(context.client, topic), period, context);
  }),

  pastHour: question(v.object({ topic: v.optional(NAME) }), async ({ topic }, context) => {
    const partitions =
      context.watch.picture?.look.partitions.filter((each) => each.end && each.topic === (topic ?? each.topic)) ?? [];
    const nowMs = context.client.clock.wallMs();
    // More than an hour, because the page keeps using the result for a while.
    const until = (untilMs: number) =>
      countByTime(partitions, { untilMs, spanMs: 80 * MINUTE_MS, steps: [40, 16] }, context);
    const [today, yesterday] = [await until(nowMs), await until(nowMs - DAY_MS + 15 * MINUTE_MS)];
    if (today === null) return { today, yesterday };
    // Extrapolate the last step, which is incomplete.
    const last = (today.values.at(-1)! * today.stepMs) / Math.max(POLL_MS, nowMs % today.stepMs);
    return { today: { ...today, values: today.values.with(-1, last) }, yesterday };
  }),

  writeRecord: change(
    v.object({ topic: NAME, key: v.string(), value: v.string() }),
    async ({ topic, key, value }, { client }) => {
      const record = {
        key: key === '' ? null : Buffer.from(key),
        value: Buffer.from(value),
        timestamp: client.clock.wallMs(),
      };
      const [written] = await (await Producer.open(client, topic)).send([record]);
      return `Written to \`${topic}\`, partition ${written!.partition}, offset ${whole(written!.offset)}`;
    },
  ),
};

async function readRecord(
  { topic, partition, offset }: v.InferOutput<typeof PLACE>,
  { client, signal }: Context,
): Promise<LogRecord> {
  const range = { topic, partition, from: offset, to: offset + 1 };
  for await (const { records, problem } of readPartitions(client, [range], { signal, partitionBytes: 1 })) {
    if (problem !== undefined) throw new Error(problem);
    if (records[0] !== undefined) return records[0];
  }
  throw new Error(`${nameOf(range)} has no record at offset ${whole(offset)}`);
}
