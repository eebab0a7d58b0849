/** Streams matches as JSON lines, in offset order within each partition. It throws rather than skip an offset. */
import type { Piece, ReadRecord } from '../../client/consumer/fetched-pieces.ts';
import { recordToJson } from '../../client/consumer/record-to-json.ts';
import { transactionOutcomes } from '../../client/consumer/transaction-outcomes.ts';
import { nameOf } from '../../client/topic-partition.ts';
import type { Context } from '../context.ts';
import { sum } from '../sum.ts';
import { readDecoded } from './read-decoded.ts';
import type { RecordFilter } from './record-filter.ts';
import type { Span } from './search-records.ts';

interface Export {
  readonly topic: string;
  readonly spans: readonly Span[];
  readonly filter: RecordFilter;
  readonly withUncommitted: boolean;
}

export interface ExportReport {
  /** The lines since the last report. */
  readonly lines: string;
  /** `records` and `uncommitted`, which were left out, count from the start. */
  readonly records: number;
  readonly uncommitted: number;
  /** Progress from 0 to 1. */
  readonly share: number;
  /** A stream that ends without such a report was interrupted. */
  readonly isComplete: boolean;
}

export async function* exportRecords(
  { topic, spans, filter, withUncommitted }: Export,
  context: Context,
): AsyncGenerator<ExportReport> {
  const { client, signal } = context;
  const unread = new Map(spans.map((span) => [span.partition, { ...span, topic }]));
  const left = (): number => sum(unread.values(), ({ from, to }) => Math.max(0, to - from));
  const total = left();
  let records = 0;
  let uncommitted = 0;
  for await (const piece of readDecoded(client, [...unread.values()], { signal, mayMatch: filter.mayMatch })) {
    if (piece.problem !== undefined) throw new Error(piece.problem);
    const found = piece.records.filter(filter.accepts).map((record) => record.decoding?.stored ?? record);
    const kept = withUncommitted ? found : await committedIn({ ...piece, records: found }, context);
    unread.get(piece.partition)!.from = piece.next;
    records += kept.length;
    uncommitted += found.length - kept.length;
    const lines = kept.map((record) => `${recordToJson(piece, record)}\n`).join('');
    yield { lines, records, uncommitted, share: 1 - left() / total, isComplete: false };
  }
  const short = [...unread.values()].find(({ from, to }) => from < to);
  if (short !== undefined) throw new Error(`${nameOf(short)} could be read only up to offset ${short.from}`);
  yield { lines: '', records, uncommitted, share: 1, isComplete: true };
}

async function committedIn({ topic, partition, records }: Piece, { client, signal }: Context): Promise<ReadRecord[]> {
  const offsets = records.filter(({ isTransactional }) => isTransactional).map(({ offset }) => offset);
  const outcomes = await transactionOutcomes(client, { topic, partition, offsets }, signal);
  const unknown = offsets.find((offset) => !outcomes.has(offset));
  if (unknown !== undefined) {
    throw new Error(
      `It is not known whether offset ${unknown} of ${nameOf({ topic, partition })} was committed. Try again later, or include uncommitted records`,
    );
  }
  return records.filter(({ offset, isTransactional }) => !isTransactional || outcomes.get(offset) === 'committed');
}
