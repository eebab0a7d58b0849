import type { OffsetRange } from '../../../std/offset-range.ts';

/**
 * The export's progress, written with each append as properties with the prefix {@link WATERMARK_PREFIX}.
 *
 *     cluster-id            the topic's cluster
 *     topic-id              differs for a recreated topic
 *     exporter-id           makes each exporter's watermarks unique
 *     first-offsets         PARTITION:OFFSET,…: where the export began
 *     next-offsets          PARTITION:OFFSET@EPOCH,…: records below are exported (see {@link NextOffset})
 *     complete-until        milliseconds since 1970: everything acknowledged before is exported
 *     replayed              JSON: a replayed dead-letter file, and its replacements with the remaining rejects
 *     lost-offsets          ranges that were deleted before they were exported
 *     offsets-without-rows  PARTITION:COUNT,…: transaction markers, aborted records and compacted offsets
 *     earlier-rows          ranges with rows of earlier topics of the same name
 *     earlier-rejects       further ranges in which such topics may have left rejects
 *
 * Ranges are PARTITION:FROM-TO,… with TO exclusive. Only the latest ones are kept.
 */

export const WATERMARK_PREFIX = 'flotilla.';

const KEY = {
  clusterId: 'cluster-id',
  topicId: 'topic-id',
  exporterId: 'exporter-id',
  firstOffsets: 'first-offsets',
  nextOffsets: 'next-offsets',
  completeUntil: 'complete-until',
  replayed: 'replayed',
  lostOffsets: 'lost-offsets',
  offsetsWithoutRows: 'offsets-without-rows',
  earlierRows: 'earlier-rows',
  earlierRejects: 'earlier-rejects',
} as const;
/** Older ranges remain only in older snapshots. */
const LOST_RANGES_MAX = 100;
const EARLIER_REJECTS_MAX = 100;
const EARLIER_RANGES_MAX = 1000;

export interface NextOffset {
  readonly offset: number;
  /** The epoch of the record before, or of a leader whose log reached the offset; -1 if neither is known. */
  readonly epoch: number;
}

export interface PartitionRange extends OffsetRange {
  readonly partition: number;
}

export interface ExportWatermark {
  readonly clusterId: string;
  readonly topicId: string;
  readonly exporterId: string;
  readonly first: ReadonlyMap<number, number>;
  readonly next: ReadonlyMap<number, NextOffset>;
  readonly completeUntilMs: number;
  readonly lost: readonly PartitionRange[];
  /** By partition, how many exported offsets have no record. Omitted if none. */
  readonly withoutRows?: ReadonlyMap<number, number> | undefined;
  /** Rows of deleted topics that had the same name. */
  readonly earlier: readonly PartitionRange[];
  /** Where such topics may have left rejects beyond the main table's watermark. */
  readonly earlierRejects: readonly PartitionRange[];
  readonly replayed?: ReplayedFile | undefined;
}

/** What an exporter writes into each watermark. */
export type ExporterIdentity = Pick<
  ExportWatermark,
  'clusterId' | 'topicId' | 'exporterId' | 'earlier' | 'earlierRejects'
>;

export interface ReplayedFile {
  readonly file: string;
  /** How many records moved to the main table. Earlier versions omit it. */
  readonly records?: number;
  /** Files with the records that still do not fit. */
  readonly rest: readonly { readonly path: string; readonly sizeBytes: number; readonly recordCount: number }[];
}

export function encodeWatermark(watermark: ExportWatermark): Map<string, string> {
  const byPartition = ([some]: readonly [number, unknown], [other]: readonly [number, unknown]) => some - other;
  const first = [...watermark.first].sort(byPartition);
  const next = [...watermark.next].sort(byPartition);
  const withoutRows = [...(watermark.withoutRows ?? [])].sort(byPartition);
  return new Map([
    [KEY.clusterId, watermark.clusterId],
    [KEY.topicId, watermark.topicId],
    [KEY.exporterId, watermark.exporterId],
    [KEY.firstOffsets, encodeCounts(first)],
    [KEY.nextOffsets, next.map(([partition, { offset, epoch }]) => `${partition}:${offset}@${epoch}`).join(',')],
    [KEY.completeUntil, `${watermark.completeUntilMs}`],
    ...(watermark.replayed === undefined ? [] : [[KEY.replayed, JSON.stringify(watermark.replayed)] as const]),
    [KEY.lostOffsets, encodeRanges(watermark.lost.slice(-LOST_RANGES_MAX))],
    ...(withoutRows.length === 0 ? [] : [[KEY.offsetsWithoutRows, encodeCounts(withoutRows)] as const]),
    [KEY.earlierRows, encodeRanges(watermark.earlier.slice(-EARLIER_RANGES_MAX))],
    ...(watermark.earlierRejects.length === 0
      ? []
      : [[KEY.earlierRejects, encodeRanges(watermark.earlierRejects.slice(-EARLIER_REJECTS_MAX))] as const]),
  ]);
}

/** Undefined if the properties are incomplete or malformed. */
export function decodeWatermark(properties: ReadonlyMap<string, string>): ExportWatermark | undefined {
  const clusterId = properties.get(KEY.clusterId);
  const topicId = properties.get(KEY.topicId);
  const exporterId = properties.get(KEY.exporterId);
  const first = items(properties.get(KEY.firstOffsets), /^(\d+):(\d+)$/);
  const next = items(properties.get(KEY.nextOffsets), /^(\d+):(\d+)@(-?\d+)$/);
  const withoutRows = items(properties.get(KEY.offsetsWithoutRows) ?? '', /^(\d+):(\d+)$/);
  const lost = decodeRanges(properties.get(KEY.lostOffsets));
  const earlier = decodeRanges(properties.get(KEY.earlierRows));
  const earlierRejects = decodeRanges(properties.get(KEY.earlierRejects));
  const completeUntilMs = Number(properties.get(KEY.completeUntil) ?? Number.NaN);
  if (clusterId === undefined || topicId === undefined || exporterId === undefined) return undefined;
  if (first === undefined || next === undefined || lost === undefined) return undefined;
  if (earlier === undefined || earlierRejects === undefined || withoutRows === undefined) return undefined;
  if (!Number.isSafeInteger(completeUntilMs)) return undefined;
  const replayed = properties.get(KEY.replayed);
  return {
    ...(replayed === undefined ? {} : { replayed: JSON.parse(replayed) as ReplayedFile }),
    clusterId,
    topicId,
    exporterId,
    first: new Map(first.map(([partition, offset]) => [partition!, offset!])),
    next: new Map(next.map(([partition, offset, epoch]) => [partition!, { offset: offset!, epoch: epoch! }])),
    completeUntilMs,
    lost,
    ...(withoutRows.length === 0
      ? {}
      : { withoutRows: new Map(withoutRows.map(([partition, count]) => [partition!, count!])) }),
    earlier,
    earlierRejects,
  };
}

function encodeCounts(counts: readonly (readonly [number, number])[]): string {
  return counts.map(([partition, count]) => `${partition}:${count}`).join(',');
}

function encodeRanges(ranges: readonly PartitionRange[]): string {
  return ranges.map(({ partition, from, to }) => `${partition}:${from}-${to}`).join(',');
}

function decodeRanges(text = ''): PartitionRange[] | undefined {
  const ranges = items(text, /^(\d+):(\d+)-(\d+)$/);
  return ranges?.map(([partition, from, to]) => ({ partition: partition!, from: from!, to: to! }));
}

function items(text: string | undefined, form: RegExp): number[][] | undefined {
  if (text === undefined) return undefined;
  if (text === '') return [];
  const matches = text.split(',').map((item) => form.exec(item));
  return matches.every((match) => match !== null) ? matches.map((match) => match.slice(1).map(Number)) : undefined;
}
