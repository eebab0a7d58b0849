/** Streams new records. If more arrive than a page can show, it sends the newest and only counts the rest. */
import type { Piece, ReadRange } from '../../client/consumer/read-partitions.ts';
import type { Context } from '../context.ts';
import { Wakeup } from '../wakeup.ts';
import type { RecordFilter } from './record-filter.ts';
import { type RecordRow, recordRow } from './record-row.ts';

export interface LiveReport {
  /** Matches since the last report, newest first. */
  readonly rows: readonly RecordRow[];
  /** `seen` and `matched` count from the start of the stream. */
  readonly seen: number;
  readonly matched: number;
  /** The next offset of each partition. */
  readonly next: Readonly<Record<string, number>>;
  readonly problem: string | undefined;
}

interface Following extends Pick<Context, 'timers' | 'signal'> {
  readonly ranges: readonly ReadRange[];
  readonly filter: RecordFilter;
}

const REPORT_MS = 50;
const IDLE_MS = 10_000;
const ROWS_MAX = 500;

export async function* followRecords(
  pieces: AsyncIterable<Piece>,
  { ranges, filter, ...context }: Following,
): AsyncGenerator<LiveReport> {
  const news = new Wakeup();
  const reached = new Map(ranges.map(({ partition, from }) => [partition, from]));
  let report: Omit<LiveReport, 'next'> = { rows: [], seen: 0, matched: 0, problem: undefined };
  let failure: Error | undefined;
  async function collect(): Promise<void> {
    for await (const { partition, records, next, problem } of pieces) {
      reached.set(partition, next);
      const found = records.filter(filter.accepts);
      const rows = found.slice(-ROWS_MAX).map((record) => recordRow(partition, record, filter));
      report = {
        rows: [...rows.reverse(), ...report.rows].slice(0, ROWS_MAX),
        seen: report.seen + records.length,
        matched: report.matched + found.length,
        problem: problem ?? report.problem,
      };
      news.ring();
    }
  }
  collect().catch((error: Error) => {
    failure = error;
    news.ring();
  });
  while (!context.signal.aborted) {
    const due = { ...report, next: Object.fromEntries(reached) };
    report = { ...report, rows: [] };
    yield due;
    if (failure !== undefined) throw failure;
    await new Wakeup().wait(REPORT_MS, context);
    await news.wait(IDLE_MS, context);
  }
}
