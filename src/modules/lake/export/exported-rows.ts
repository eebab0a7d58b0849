/** What a table and its rejects have to hold, as its watermark tells it. */
import type { OffsetRange } from './encoder.ts';
import type { ExportWatermark, PartitionRange } from './export-watermark.ts';

type Exported = Pick<ExportWatermark, 'first' | 'next' | 'lost'>;

/** Each range holds its offsets once; those of earlier topics of the same name may have the same offsets. */
export function exportedRows(watermark: Exported & Pick<ExportWatermark, 'earlier'>): readonly PartitionRange[] {
  return [...watermark.earlier, ...ownRows(watermark)];
}

/** Rows of earlier topics of the same name, in the table or among its rejects. */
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

/** What is left of a range. */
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
