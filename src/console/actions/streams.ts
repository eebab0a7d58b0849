import * as v from 'valibot';
import { listOffsets, requireOffsets } from '../../client/list-offsets.ts';
import { partitionsOf, type TopicPartition } from '../../client/topic-partition.ts';
import type { Context } from '../context.ts';
import { listed } from '../format.ts';
import { exportRecords } from '../records/export-records.ts';
import { findJobs } from '../records/find-jobs.ts';
import { followRecords } from '../records/follow-records.ts';
import { readDecoded } from '../records/read-decoded.ts';
import { RecordFilter } from '../records/record-filter.ts';
import { type SearchReport, type Span, searchRecords } from '../records/search-records.ts';
import { frames } from '../views/frame.ts';
import { INDEX, NAME, OFFSET, question, SPANS, TEXT, TIME } from './action.ts';

const START = 'Enter a time from 1970 on, or an offset of 0 or more';
const SELECTION = v.object({
  topic: NAME,
  partition: v.optional(INDEX),
  text: TEXT,
  key: v.optional(TEXT),
  field: v.optional(TEXT),
});
const SCOPE = v.object({
  ...SELECTION.entries,
  from: v.picklist(['newest', 'oldest', 'time', 'offset']),
  /** The time or the offset. */
  at: v.pipe(v.number(START), v.safeInteger(START), v.minValue(0, START)),
  /** Exclusive. Any later offset can have an earlier timestamp, so it does not shorten the search. */
  untilMs: v.optional(TIME),
});
const SEARCH = v.object({
  ...SCOPE.entries,
  limit: v.pipe(INDEX, v.maxValue(1000)),
  /** From an earlier report, to resume the search. */
  rest: v.optional(SPANS),
});
/** `only` replaces the ranges that the search covers. */
const EXPORT = v.object({ ...SCOPE.entries, only: v.optional(SPANS), withUncommitted: v.boolean() });
/** `next` comes from an earlier report, to resume from there. */
const LIVE = v.object({ ...SELECTION.entries, next: v.optional(v.record(v.string(), OFFSET)) });

/** Calls that respond line by line, until they finish or the browser disconnects. */
export const STREAMS = {
  frames: question(v.object({ href: v.string() }), ({ href }, context) => frames(href, context)),

  search: question(SEARCH, async function* (input, context): AsyncGenerator<SearchReport> {
    const { topic, from, limit, rest } = input;
    const { client, signal } = context;
    const { spans, unheard } = rest === undefined ? await spansOf(input, context) : { spans: rest, unheard: [] };
    if (unheard.length > 0) {
      yield {
        rows: [],
        rest: spans,
        searched: 0,
        reachedMs: undefined,
        problems: [`Not searched (no leader responded): partition ${listed(unheard, 10)}`],
      };
    }
    const search = { spans, isBackwards: from === 'newest', filter: filterOf(input), limit };
    yield* searchRecords(search, (windows) =>
      readDecoded(
        client,
        windows.map((each) => ({ ...each, topic })),
        { signal, mayMatch: search.filter.mayMatch },
      ),
    );
  }),

  export: question(EXPORT, async function* (input, context) {
    const { spans, unheard } = input.only ? { spans: input.only, unheard: [] } : await spansOf(input, context);
    if (unheard.length > 0) throw new Error(`No leader responded for partition ${listed(unheard, 10)}`);
    yield* exportRecords({ ...input, spans, filter: filterOf(input) }, context);
  }),

  findJobs: question(
    v.object({ text: v.pipe(TEXT, v.nonEmpty('Enter a name, a key or an id')), key: v.optional(TEXT) }),
    ({ text, key }, context) => findJobs(text, key, context),
  ),

  live: question(LIVE, async function* (input, context) {
    const { client, signal } = context;
    const partitions = await selected(input, context);
    const ends = await requireOffsets(client, partitions, 'latest');
    const ranges = partitions.map((each, i) => ({ ...each, from: input.next?.[each.partition] ?? ends[i]! }));
    yield* followRecords(readDecoded(client, ranges, { signal }), {
      ...context,
      ranges,
      filter: new RecordFilter(input.text, input),
    });
  }),
};

function filterOf({ text, key, field, from, at, untilMs }: v.InferOutput<typeof SCOPE>): RecordFilter {
  const sinceMs = from === 'time' ? at : undefined;
  if (untilMs !== undefined && untilMs <= (sinceMs ?? -1)) throw new Error('Before: Enter a time after the start');
  return new RecordFilter(text, { key, field, sinceMs, untilMs });
}

function selected(
  { topic, partition }: v.InferOutput<typeof SELECTION>,
  { client }: Context,
): Promise<TopicPartition[]> {
  return partitionsOf(client, topic, partition === undefined ? undefined : [partition]);
}

async function spansOf(
  input: v.InferOutput<typeof SCOPE>,
  context: Context,
): Promise<{ spans: Span[]; unheard: number[] }> {
  const partitions = await selected(input, context);
  const [starts, ends] = await Promise.all([
    listOffsets(context.client, partitions, input.from === 'time' ? input.at : 'earliest'),
    listOffsets(context.client, partitions, 'latest'),
  ]);
  const [spans, unheard]: [Span[], number[]] = [[], []];
  for (const [i, { partition }] of partitions.entries()) {
    const start = starts[i];
    const to = ends[i];
    if (typeof start !== 'number' || typeof to !== 'number') unheard.push(partition);
    else spans.push({ partition, from: Math.min(to, Math.max(start, input.from === 'offset' ? input.at : 0)), to });
  }
  return { spans, unheard };
}
