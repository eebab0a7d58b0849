/** The offsets that a table and its dead-letter table must contain, according to the watermark. */

import type { OffsetRange } from '../../../std/offset-range.ts';
import type { ExportWatermark, PartitionRange } from './export-watermark.ts';

type Exported = Pick<ExportWatermark, 'first' | 'next' | 'lost'>;

/** Ranges of earlier topics with the same name may overlap the others. Each range counts separately. */
export function exportedRows(watermark: Exported & Pick<ExportWatermark, 'earlier'>): readonly PartitionRange[] {
  return [...watermark.earlier, ...ownRows(watermark)];
}

/** Offsets of earlier topics with the same name, in the table or its dead-letter table. */
export function earlierIn({ earlier, earlierRejects }: ExportWatermark): readonly PartitionRange[] {
  return [...earlier, ...earlierRejects];
}

export function ownRows({ first, next, lost }: Exported): PartitionRange[] {
  return [...next].flatMap(([partition, { offset }]) => {
    const holes = lost.filter((range) => range.partition === partition);
    const whole = { from: first.get(partition) ?? 0, to: offset };
    return without(whole, holes).map((range) => ({ partition, ...range }));
  });
}

export function without(whole: OffsetRange, holes: readonly OffsetRange[]): OffsetRange[] {
  const rest: OffsetRange[] = [];
  let from = whole.from;
  for (const hole of [...holes].sort((some, other) => some.from - other.from)) {
    if (hole.from > from) rest.push({ from, to: Math.min(hole.from, whole.to) });
    from = Math.max(from, hole.to);
    if (from >= whole.to) return rest;
  }
  if (from < whole.to) rest.push({ from, to: whole.to });
  return rest;
}

export function lengthOf(ranges: readonly OffsetRange[]): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from, 0);
}
