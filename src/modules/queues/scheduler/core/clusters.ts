import type { OffsetRange } from '../../../../std/offset-range.ts';

/** Wanted offsets share their reads unless more than `gapMax` lie between them. */
const CLUSTER = { gapMax: 256, offsetsMax: 4096 };
/** How many clusters or blocks are read at once, for each purpose and tier. */
export const READS_AT_ONCE = 4;

/** Groups ascending ranges into those that are read together, and stops after `countMax` of these clusters. */
export function clustersOf(ranges: Iterable<OffsetRange>, countMax = Number.POSITIVE_INFINITY): OffsetRange[][] {
  const clusters: OffsetRange[][] = [];
  for (const range of ranges) {
    for (let from = range.from; from < range.to; from += CLUSTER.offsetsMax) {
      const to = Math.min(range.to, from + CLUSTER.offsetsMax);
      const last = clusters.at(-1);
      if (last && from - last.at(-1)!.to <= CLUSTER.gapMax && to - last[0]!.from <= CLUSTER.offsetsMax)
        last.push({ from, to });
      else if (clusters.length < countMax) clusters.push([{ from, to }]);
      else return clusters;
    }
  }
  return clusters;
}

/** The first `count` offsets of ascending ranges. */
export function* firstOffsets(ranges: Iterable<OffsetRange>, count: number): Generator<OffsetRange> {
  let left = count;
  for (const { from, to } of ranges) {
    yield { from, to: Math.min(to, from + left) };
    left -= to - from;
    if (left <= 0) return;
  }
}
