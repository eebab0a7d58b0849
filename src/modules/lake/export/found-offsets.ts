import type { OffsetRange } from '../../../std/offset-range.ts';
import { columnPrefix } from './encoding/initial-columns.ts';
import type { LiveFile } from './live-files.ts';
import { OffsetCounts } from './offset-counts.ts';

/** The JSON mode's names come first, because a JSON field may be named like a raw column. */
export const PARTITION: readonly string[] = [`${columnPrefix('json')}partition`, 'partition'];
export const OFFSET: readonly string[] = [`${columnPrefix('json')}offset`, 'offset'];

export class FoundOffsets {
  /** Rows that queries see. */
  readonly visible = new OffsetCounts();
  /** Includes rows covered by delete files. */
  readonly all = new OffsetCounts();
}

/** Adds the files' offsets to `found`. Returns the number of visible rows by partition. */
export async function findOffsets(
  files: AsyncIterable<LiveFile>,
  found: Map<number, FoundOffsets>,
): Promise<ReadonlyMap<number, number>> {
  const rows = new Map<number, number>();
  for await (const file of files) {
    for await (const { columns, isDeleted } of file.rows([PARTITION, OFFSET])) {
      const [partitions, offsets] = columns;
      for (const [row, value] of partitions!.entries()) {
        const partition = Number(value);
        const offset = Number(offsets![row]);
        const of = found.get(partition) ?? new FoundOffsets();
        if (of.all.total === 0) found.set(partition, of);
        of.all.add(offset);
        if (isDeleted(row)) continue;
        of.visible.add(offset);
        rows.set(partition, (rows.get(partition) ?? 0) + 1);
      }
    }
  }
  return rows;
}

/** Whether the bounds of a file allow a row in one of the `ranges`, which are by partition. */
export function mayHaveOffsets(file: LiveFile, ranges: ReadonlyMap<number, OffsetRange>): boolean {
  const partitions = file.boundsOf(PARTITION);
  const offsets = file.boundsOf(OFFSET);
  if (partitions === undefined || offsets === undefined) return true;
  return [...ranges].some(([partition, { from, to }]) => {
    const isPartition = partition >= partitions[0] && partition <= partitions[1];
    return isPartition && offsets[1] >= from && offsets[0] < to;
  });
}
