import { requireOffsets } from '../../client/list-offsets.ts';
import type { TopicPartition } from '../../client/topic-partition.ts';
import type { Context } from '../context.ts';
import { sum } from '../sum.ts';
import type { Curve } from '../watch/series.ts';

interface Period {
  /** A time within the last step. */
  readonly untilMs: number;
  readonly spanMs: number;
  /** Step counts in order of preference. A step costs a lookup per partition, so large topics get fewer. */
  readonly steps: readonly number[];
}

const LOOK_UPS_MAX = 5000;

/** Counts offsets per time step, using only ListOffsets. Null if there are too many partitions. */
export async function countByTime(
  partitions: readonly TopicPartition[],
  { untilMs, spanMs, steps }: Period,
  { client, signal }: Context,
): Promise<Curve | null> {
  const length = steps.find((count) => count * partitions.length <= LOOK_UPS_MAX);
  if (length === undefined) return null;
  const stepMs = spanMs / length;
  const startMs = (Math.floor(untilMs / stepMs) + 1) * stepMs - spanMs;
  const values = new Array<number>(length).fill(0);
  const totalAt = async (step: number): Promise<number> =>
    sum(await requireOffsets(client, partitions, startMs + step * stepMs), (offset) => offset);
  // Bisect, so that hours without records cost a single lookup.
  async function fill(first: number, last: number, [before, after]: readonly [number, number]): Promise<void> {
    signal.throwIfAborted();
    if (last - first === 1) values[first] = Math.max(0, after - before);
    if (last - first === 1 || after <= before) return;
    const middle = (first + last) >> 1;
    const total = await totalAt(middle);
    await fill(first, middle, [before, total]);
    await fill(middle, last, [total, after]);
  }
  await fill(0, length, [await totalAt(0), await totalAt(length)]);
  return { startMs, stepMs, values };
}
