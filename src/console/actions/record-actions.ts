import * as v from 'valibot';
import { type OutgoingRecord, Producer } from '../../client/producer.ts';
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
const DESTINATION = { topic: NAME, partition: v.optional(INDEX) };
const NEW_RECORD = v.object({
  ...DESTINATION,
  key: v.string(),
  value: v.nullable(v.string()),
  headers: v.optional(v.array(v.object({ name: NAME, value: v.string() }))),
});
const FIRST_BYTES = 24_000;
/** The rest of a larger value is available only as a download. */
const SHOWN_BYTES_MAX = 4_000_000;
const KEY_BYTES = 2000;
/** In hex, it still fits into a search. */
const KEY_FILTER_BYTES = 499;
const HEADERS_MAX = 100;

export const RECORD_ACTIONS = {
  record: question(v.object({ ...PLACE.entries, isWhole: v.boolean() }), async (input, context) => {
    const { key, value, headers } = await readRecord(input, context);
    return {
      key: excerptOf(key, KEY_BYTES),
      keyFilter: keyFilterOf(key),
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

  destinations: question(v.object({}), (_, { watch: { picture } }) =>
    [...(picture?.look.topics.values() ?? [])].map(({ name, partitions }) => ({ name, partitions: partitions.length })),
  ),

  /** An empty key means no key, and a null value is a tombstone. */
  writeRecord: change(NEW_RECORD, async ({ topic, partition, key, value, headers = [] }, context) => {
    if (value === null && key === '') throw new Error('key: A tombstone needs the key that it deletes');
    const record = {
      partition,
      key: key === '' ? null : Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
      headers: headers.map((header) => ({ key: header.name, value: Buffer.from(header.value) })),
    };
    return `${value === null ? 'Tombstone written' : 'Written'} to ${await write(topic, record, context)}`;
  }),

  resendRecord: change(v.object({ source: PLACE, ...DESTINATION }), async ({ source, topic, partition }, context) => {
    const { key, value, headers } = await readRecord(source, context);
    const place = await write(topic, { key, value, headers, partition }, context);
    return `Offset ${whole(source.offset)} of \`${nameOf(source)}\` sent to ${place}`;
  }),
};

/** Describes where the record is stored. A copy also gets the current time, or retention could delete it unread. */
async function write(topic: string, record: Omit<OutgoingRecord, 'timestamp'>, { client }: Context): Promise<string> {
  const [written] = await (await Producer.open(client, topic)).send([{ ...record, timestamp: client.clock.wallMs() }]);
  return `\`${topic}\`, partition ${written!.partition}, offset ${whole(written!.offset)}`;
}

/** The text that selects this key in a search. */
function keyFilterOf(key: Uint8Array | null): string | undefined {
  const excerpt = excerptOf(key, KEY_FILTER_BYTES);
  if (excerpt === null || excerpt.isCut) return undefined;
  return excerpt.isText && /^.+$/.test(excerpt.text) ? excerpt.text : `0x${Buffer.from(key!).toString('hex')}`;
}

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
