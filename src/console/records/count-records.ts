import { readPartitions } from '../../client/consumer/read-partitions.ts';
import { RequestError } from '../../client/request-error.ts';
import type { Context } from '../context.ts';
import { sum } from '../sum.ts';
import type { Span } from './search-records.ts';

export interface RecordCount {
  readonly records: number;
  /** False: `records` is an upper bound, which includes markers and compacted records. */
  readonly isExact: boolean;
}

const OFFSETS_MAX = 100_000;
const BYTES_MAX = 32 * 2 ** 20;
const READ_MS = 3000;

/** Counts records by reading them. If that is too costly or not permitted, it counts offsets. */
export async function countRecords(topic: string, spans: readonly Span[], context: Context): Promise<RecordCount> {
  const bound = { records: sum(spans, ({ from, to }) => Math.max(0, to - from)), isExact: false };
  if (bound.records > OFFSETS_MAX) return bound;
  const late = new AbortController();
  const timer = context.timers.after(READ_MS, () => late.abort());
  const ranges = spans.map((span) => ({ ...span, topic }));
  let records = 0;
  let bytes = 0;
  try {
    for await (const piece of readPartitions(context.client, ranges, { signal: late.signal })) {
      records += piece.records.length;
      bytes += sum(piece.records, ({ value }) => value?.length);
      if (piece.problem !== undefined || bytes > BYTES_MAX || context.signal.aborted) return bound;
    }
    return late.signal.aborted ? bound : { records, isExact: true };
  } catch (error) {
    if (error instanceof RequestError) return bound;
    throw error;
  } finally {
    timer.cancel();
  }
}
