import type { Rewind, RewindTarget } from '../../../admin-api/lake.ts';
import { ExportError } from './export-error.ts';
import type { ExportWatermark, NextOffset, PartitionRange } from './export-watermark.ts';
import { lengthOf, without } from './exported-rows.ts';
import type { PartitionPosition } from './topic-cursor.ts';

export interface PlannedRewind extends Pick<ExportWatermark, 'first' | 'next' | 'lost' | 'withoutRows'> {
  readonly meaning: Rewind;
}

/** `current` is undefined if the topic was never exported to this table. Unlisted partitions keep their offsets. */
export function planRewind(
  current: Pick<ExportWatermark, 'first' | 'next' | 'lost' | 'withoutRows'> | undefined,
  positions: readonly PartitionPosition[],
  to: RewindTarget,
): PlannedRewind {
  const first = new Map(current?.first);
  const next = new Map<number, NextOffset>(current?.next);
  let lost: readonly PartitionRange[] = current?.lost ?? [];
  const withoutRows = current?.withoutRows && new Map(current.withoutRows);
  let repeated = 0;
  let skipped = 0;
  for (const { partition, logStartOffset, endOffset, epoch } of positions) {
    const before = next.get(partition)?.offset;
    const named = to === 'earliest' ? logStartOffset : to === 'latest' ? endOffset : to[partition];
    const offset = named ?? before ?? logStartOffset;
    if (!Number.isSafeInteger(offset) || offset < logStartOffset || offset > endOffset) {
      throw new ExportError(
        'refused',
        `Partition ${partition} has offsets from ${logStartOffset} to ${endOffset}, not ${offset}`,
      );
    }
    if (offset !== before) next.set(partition, { offset, epoch });
    first.set(partition, Math.min(first.get(partition) ?? offset, offset));
    // Exporting from the start counts them all again.
    if (offset === first.get(partition)) withoutRows?.delete(partition);
    if (before === undefined) continue;
    if (offset > before) {
      skipped += offset - before;
      lost = [...lost, { partition, from: before, to: offset }];
      continue;
    }
    const again = { from: offset, to: before };
    const skippedBefore = lost.filter((range) => range.partition === partition);
    repeated += lengthOf(without(again, skippedBefore));
    lost = lost.flatMap((range) => {
      if (range.partition !== partition) return [range];
      return without(range, [again]).map((rest) => ({ partition, ...rest }));
    });
  }
  const unknown = typeof to === 'string' ? undefined : Object.keys(to).find((name) => !next.has(Number(name)));
  if (unknown !== undefined) throw new ExportError('refused', `The topic has no partition ${unknown}`);
  return { first, next, lost, withoutRows, meaning: { repeated, skipped } };
}

export function offsetsOf(next: ReadonlyMap<number, NextOffset>): ReadonlyMap<number, number> {
  return new Map([...next].map(([partition, { offset }]) => [partition, offset]));
}
