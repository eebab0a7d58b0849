/**
 * Verifies a table against its watermark. Each exported offset must be in the table or its dead-letter table exactly
 * once, unless it is known to be lost, empty or deleted. Earlier topics with the same name add their own rows.
 */

import type { VerifiedPartition } from '../../../admin-api/lake.ts';
import type { ExportWatermark, PartitionRange } from './export-watermark.ts';
import { exportedRows, lengthOf } from './exported-rows.ts';
import { FoundOffsets, findOffsets } from './found-offsets.ts';
import type { LiveFile } from './live-files.ts';
import type { Comparison } from './offset-counts.ts';

export type VerifiedWatermark = Pick<
  ExportWatermark,
  'first' | 'next' | 'lost' | 'withoutRows' | 'earlier' | 'earlierRejects'
>;

export interface VerifiedFiles {
  readonly rows: AsyncIterable<LiveFile>;
  readonly rejects: AsyncIterable<LiveFile>;
  /** Rows that other engines removed from both tables. Called after the scan, to include concurrent removals. */
  readonly countRemoved: () => Promise<number>;
}

const GAPS_MAX = 10;

export async function verifyTable(
  watermark: VerifiedWatermark,
  { rows, rejects, countRemoved }: VerifiedFiles,
): Promise<readonly VerifiedPartition[]> {
  const found = new Map<number, FoundOffsets>();
  const inTable = await findOffsets(rows, found);
  const inRejects = await findOffsets(rejects, found);
  const removed = await countRemoved();
  const all = exportedRows(watermark);
  const of = (partition: number, ranges: readonly PartitionRange[]) =>
    ranges.filter((range) => range.partition === partition);
  const partitions = [...new Set([...watermark.next.keys(), ...watermark.earlier.map(({ partition }) => partition)])];
  const compared = partitions
    .sort((some, other) => some - other)
    .map((partition) => {
      const { visible, all: inFiles } = found.get(partition) ?? new FoundOffsets();
      const known = of(partition, all);
      const rejects = of(partition, watermark.earlierRejects).flatMap((range) => inFiles.surplusIn(range, known));
      const expected = [...known, ...rejects];
      const withoutRows = watermark.withoutRows?.get(partition) ?? 0;
      const seen = visible.compare(expected, GAPS_MAX);
      return {
        partition,
        // After a rewind, the table may still have rows of offsets that are compacted by now.
        empty: Math.min(withoutRows, seen.missing),
        earlier: lengthOf(of(partition, watermark.earlier)) + lengthOf(rejects),
        visible: lessMissing(seen, withoutRows),
        inFiles: lessMissing(inFiles.compare(expected, GAPS_MAX), withoutRows),
      };
    });
  const isExplained = compared.reduce((sum, { inFiles }) => sum + inFiles.missing, 0) <= removed;
  return compared.map(({ partition, empty, earlier, visible, inFiles }) => {
    const missing = isExplained ? 0 : inFiles.missing;
    return {
      partition,
      first: watermark.first.get(partition) ?? 0,
      next: watermark.next.get(partition)?.offset ?? 0,
      rows: inTable.get(partition) ?? 0,
      rejects: inRejects.get(partition) ?? 0,
      lost: lengthOf(of(partition, watermark.lost)),
      empty,
      deleted: visible.missing - missing,
      earlier,
      duplicates: visible.duplicates,
      missing,
      perhapsDeleted: Math.min(missing, removed),
      gaps: (missing > 0 ? inFiles : visible).gaps,
    };
  });
}

/** Only the number of empty offsets is known, so gaps are reported only if more than that are missing. */
function lessMissing(compared: Comparison, withoutRows: number): Comparison {
  const missing = Math.max(0, compared.missing - withoutRows);
  return { ...compared, missing, gaps: missing === 0 ? [] : compared.gaps };
}
