import * as v from 'valibot';
import { requireOffsets } from '../../client/list-offsets.ts';
import { Producer } from '../../client/producer.ts';
import { readPartitions } from '../../client/read-partitions.ts';
import { nameOf, partitionsOf } from '../../client/topic-partition.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';
import type { Context } from '../context.ts';
import { DAY_MS, whole } from '../format.ts';
import { excerptOf, type RecordRow } from '../records/record-row.ts';
import { sum } from '../sum.ts';
import type { Curve } from '../watch/series.ts';
import { change, INDEX, NAME, OFFSET, question } from './action.ts';
import { STREAMS } from './streams.ts';

const PLACE = v.object({ topic: NAME, partition: INDEX, offset: OFFSET });
const FIRST_BYTES = 24_000;
/** More can only be saved. */
const SHOWN_BYTES_MAX = 4_000_000;
const KEY_BYTES = 2000;
const HEADERS_MAX = 100;
/** Each bar costs a look-up by time in each partition, so wide topics get fewer. */
const LOOK_UPS_MAX = 5000;
const BAR_COUNTS = [96, 48, 24];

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

  /** Offsets of the last day by time. Reads no record. */
  histogram: question(v.object({ topic: NAME }), async ({ topic }, { client, signal }): Promise<Curve> => {
    const partitions = await partitionsOf(client, topic);
    const bars = BAR_COUNTS.find((count) => count * partitions.length <= LOOK_UPS_MAX) ?? 12;
    const stepMs = DAY_MS / bars;
    const startMs = (Math.floor(client.clock.wallMs() / stepMs) + 1) * stepMs - DAY_MS;
    const values = new Array<number>(bars).fill(0);
    const totalAt = async (bar: number): Promise<number> =>
      sum(await requireOffsets(client, partitions, startMs + bar * stepMs), (offset) => offset);
    // By halves, so that hours without records cost one question.
    async function fill(first: number, last: number, [before, after]: readonly [number, number]): Promise<void> {
      signal.throwIfAborted();
      if (last - first === 1) values[first] = Math.max(0, after - before);
      if (last - first === 1 || after <= before) return;
      const middle = (first + last) >> 1;
      const total = await totalAt(middle);
      await fill(first, middle, [before, total]);
      await fill(middle, last, [total, after]);
    }
    await fill(0, bars, [await totalAt(0), await totalAt(bars)]);
    return { startMs, stepMs, values };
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
