import { runInNewContext } from 'node:vm';
import * as v from 'valibot';
import { registryPath, type VersionJson } from '../../admin-api/registry-client.ts';
import { resendLetter } from '../../client/operations/dead-letters/resend-letter.ts';
import { placeName } from '../../client/operations/jobs/job.ts';
import type { OutgoingRecord } from '../../client/outgoing-record.ts';
import { compressionOfCopies, Producer } from '../../client/producer.ts';
import type { DecodedRecord } from '../../client/schemas/record-decoder.ts';
import { registryOf } from '../../client/schemas/registry-of.ts';
import { TopicSchemaConfigs } from '../../client/schemas/topic-schema-configs.ts';
import { nameOf, partitionsOf } from '../../client/topic-partition.ts';
import { DEAD_LETTER_HEADER } from '../../kafka-protocol/dead-letter-headers.ts';
import type { RecordHeader } from '../../kafka-protocol/record-cursor.ts';
import { printable } from '../../std/printable.ts';
import type { Context } from '../context.ts';
import { DAY_MS, MINUTE_MS, whole } from '../format.ts';
import { countByTime } from '../records/count-by-time.ts';
import { readDecoded } from '../records/read-decoded.ts';
import { recordJobs } from '../records/record-jobs.ts';
import { excerptOf, isJsonDocument, type RecordRow } from '../records/record-row.ts';
import { POLL_MS } from '../watch/poll.ts';
import { change, INDEX, NAME, PLACE, question } from './action.ts';
import { STREAMS } from './streams.ts';

const DESTINATION = { topic: NAME, partition: v.optional(INDEX) };
const NEW_RECORD = v.object({
  ...DESTINATION,
  key: v.string(),
  value: v.nullable(v.string()),
  /** The versions of TOPIC-key and TOPIC-value that encode them. */
  versions: v.optional(v.object({ key: v.optional(INDEX), value: v.optional(INDEX) })),
  headers: v.optional(v.array(v.object({ name: NAME, value: v.string() }))),
});
const FIRST_BYTES = 24_000;
/** The rest of a larger value is available only as a download. */
const SHOWN_BYTES_MAX = 4_000_000;
const KEY_BYTES = 2000;
/** In hex, it still fits into a search. */
const KEY_FILTER_BYTES = 499;
const HEADERS_MAX = 100;
const ENCODE_MS_MAX = 2_000;

export const RECORD_ACTIONS = {
  record: question(v.object({ ...PLACE.entries, isWhole: v.boolean() }), async (input, context) => {
    const record = await readRecord(input, context);
    const { key, value, headers, decoding } = record;
    const origin = headers.findLast((each) => each.key === DEAD_LETTER_HEADER.topic)?.value ?? null;
    return {
      // A letter without a copy of its record would become an empty job.
      deadLetterOf: key === null && value === null ? undefined : excerptOf(origin, KEY_BYTES)?.text,
      keySchema: decoding?.key,
      valueSchema: decoding?.value,
      storedBytes: decoding?.stored.value?.length,
      key: excerptOf(key, KEY_BYTES),
      keyFilter: keyFilterOf(key),
      value: excerptOf(value, input.isWhole ? SHOWN_BYTES_MAX : FIRST_BYTES),
      isJson: isJsonDocument(value),
      headers: headers
        .slice(0, HEADERS_MAX)
        .map((each) => ({ name: each.key.slice(0, KEY_BYTES), value: excerptOf(shownValue(each), KEY_BYTES) })),
      moreHeaders: Math.max(0, headers.length - HEADERS_MAX),
      jobs: await recordJobs(input, storedOf(record), context),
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

  valueAsBase64: question(
    v.object({ ...PLACE.entries, isDecoded: v.optional(v.boolean()) }),
    async (input, context) => {
      const record = await readRecord(input, context);
      return Buffer.from((input.isDecoded ? record : storedOf(record)).value ?? []).toString('base64');
    },
  ),

  /** The latest versions of the subjects that the topic's key and value have by convention. */
  topicSchemas: question(v.object({ topic: NAME }), async ({ topic }, { client }) => {
    const latest = (part: string): Promise<number | undefined> =>
      registryOf(client)
        .find<VersionJson>(registryPath`/subjects/${`${topic}-${part}`}/versions/latest`)
        .then(
          (found) => found?.version,
          () => undefined,
        );
    return { key: await latest('key'), value: await latest('value') };
  }),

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
    const today = await until(nowMs);
    const yesterday = await until(nowMs - DAY_MS + 15 * MINUTE_MS);
    if (today === null) return { today, yesterday };
    // Extrapolate the last step, which is incomplete.
    const last = (today.values.at(-1)! * today.stepMs) / Math.max(POLL_MS, nowMs % today.stepMs);
    return { today: { ...today, values: today.values.with(-1, last) }, yesterday };
  }),

  destinations: question(v.object({}), (_, { watch: { picture } }) =>
    [...(picture?.look.topics.values() ?? [])].map(({ name, partitions }) => ({ name, partitions: partitions.length })),
  ),

  /** An empty key means no key, and a null value is a tombstone. */
  writeRecord: change(NEW_RECORD, async ({ topic, partition, key, value, headers = [], versions }, context) => {
    const encode = (part: 'key' | 'value', text: string): Promise<Uint8Array> =>
      encoded(text, topic, part, versions?.[part], context);
    if (value === null && key === '') throw new Error('key: A tombstone needs the key that it deletes');
    const record = {
      partition,
      key: key === '' ? null : await encode('key', key),
      value: value === null ? null : await encode('value', value),
      headers: headers.map((header) => ({ key: header.name, value: Buffer.from(header.value) })),
    };
    return `${value === null ? 'Tombstone written' : 'Written'} to ${await write(topic, record, context)}`;
  }),

  resendRecord: change(v.object({ source: PLACE, ...DESTINATION }), async ({ source, topic, partition }, context) => {
    const record = storedOf(await readRecord(source, context));
    const { key, value, headers } = record;
    const { client, signal } = context;
    const resent = await resendLetter(client, { record, fromTopic: source.topic, toTopic: topic, signal });
    if (resent !== undefined)
      return `Job \`${placeName(resent.job)}\` of \`${resent.group}\` ${resent.isCopy ? 'appended again' : 'retried'}`;
    const place = await write(topic, { key, value, headers, partition }, context);
    return `Offset ${whole(source.offset)} of \`${nameOf(source)}\` sent to ${place}`;
  }),
};

/** An error's message often has colour codes, with which it would be shown as bytes. */
function shownValue({ key, value }: RecordHeader): Uint8Array | null {
  if (key !== DEAD_LETTER_HEADER.reason || value === null || value.length > KEY_BYTES) return value;
  return Buffer.from(printable(Buffer.from(value).toString()));
}

/** Describes where the record is stored. A copy also gets the current time, or retention could delete it unread. */
async function write(topic: string, record: Omit<OutgoingRecord, 'timestamp'>, { client }: Context): Promise<string> {
  const records = [{ ...record, timestamp: client.clock.wallMs() }];
  const [written] = await (await Producer.open(client, topic, compressionOfCopies(records))).send(records);
  return `\`${topic}\`, partition ${written!.partition}, offset ${whole(written!.offset)}`;
}

async function encoded(
  text: string,
  topic: string,
  part: 'key' | 'value',
  version: number | undefined,
  { client }: Context,
): Promise<Uint8Array> {
  if (version === undefined) return Buffer.from(text);
  const { recordEncoder } = await import('../../client/schemas/record-encoder.ts');
  const { encode } = await recordEncoder(registryOf(client), `${topic}-${part}`, version, () =>
    new TopicSchemaConfigs(client).message(topic, part),
  );
  try {
    // A pattern in a JSON Schema can take exponential time, and all users share this process.
    return runInNewContext('encode(text)', { encode, text }, { timeout: ENCODE_MS_MAX });
  } catch (error) {
    throw new Error(`${part}: ${(error as Error).message}`);
  }
}

function storedOf(record: DecodedRecord): DecodedRecord {
  return record.decoding?.stored ?? record;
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
): Promise<DecodedRecord> {
  const range = { topic, partition, from: offset, to: offset + 1 };
  for await (const { records, problem } of readDecoded(client, [range], { signal, partitionBytes: 1 })) {
    if (problem !== undefined) throw new Error(problem);
    if (records[0] !== undefined) return records[0];
  }
  throw new Error(`${nameOf(range)} has no record at offset ${whole(offset)}`);
}
