/**
 * Decides which records are uploaded together. A low-volume partition would soon have thousands of small extents, so
 * they are merged level by level, by uploading their records again.
 */
import { dataNumberOf, isPack } from '../../bucket/backup-keys.ts';
import { type Extent, isIncomplete, type Point, type PointRow } from '../../bucket/point.ts';
import type { BackfillRequest, NextExtent } from './backup-requests.ts';
import type { ExtentRules } from './extent-rules.ts';

/** Where the next upload starts: after the last extent, or earlier if small extents are due to be merged. */
export function nextExtent(extents: readonly Extent[], { joined, fullBytes }: ExtentRules): NextExtent {
  let first = extents.length;
  for (let level = 0; ; level++) {
    let start = first;
    while (start > 0 && extents[start - 1]!.level <= level && extents[start - 1]!.sizeBytes < fullBytes) start--;
    if (first - start < joined - 1) return { from: extents[first]?.base ?? extents.at(-1)?.next, level };
    first = start;
  }
}

/**
 * Packs whose remaining contents must move to other objects, so that the rest of them is deleted. Those up to the point
 * `staleNumber` are old too, because an idle cluster creates few points.
 */
export function oldPacks({ objects, number }: Point, { packPoints }: ExtentRules, staleNumber: number): Set<string> {
  const last = Math.max(number - packPoints - 1, staleNumber);
  return new Set([...objects.keys()].filter((key) => isPack(key) && dataNumberOf(key)! <= last));
}

/** The next range to upload as large objects: records that predate the backup or are in old packs. */
export function nextBackfill(
  row: PointRow,
  old: ReadonlySet<string>,
): Pick<BackfillRequest, 'from' | 'to' | 'level'> | undefined {
  const { extents } = row;
  if (extents.length > 0 && isIncomplete(row)) return { to: extents[0]!.base, level: 0 };
  const isOld = ({ key, list }: Extent): boolean => list === undefined && old.has(key);
  const first = old.size === 0 ? -1 : extents.findIndex(isOld);
  if (first === -1) return undefined;
  let end = first + 1;
  while (end < extents.length && isOld(extents[end]!)) end++;
  const some = extents.slice(first, end);
  return { from: some[0]!.base, to: some.at(-1)!.next, level: Math.max(...some.map(({ level }) => level)) };
}

/** Appends uploaded extents, replacing those that they overlap. */
export function withUploaded(extents: readonly Extent[], uploaded: readonly Extent[]): readonly Extent[] {
  const base = uploaded[0]?.base ?? Number.POSITIVE_INFINITY;
  const before = extents.filter(({ next }) => next <= base);
  // A hole means that its records, and all earlier ones, were deleted.
  return uploaded.length === 0 || before.at(-1)?.next === base ? [...before, ...uploaded] : uploaded;
}

/** Replaces or prepends extents with backfilled ones. Undefined if they no longer fit the row. */
export function withBackfilled(
  { extents, logStartOffset }: PointRow,
  backfilled: readonly Extent[],
): readonly Extent[] | undefined {
  const from = backfilled[0]!.base;
  const to = backfilled.at(-1)!.next;
  const all = [
    ...extents.filter(({ next }) => next <= from),
    ...backfilled,
    ...extents.filter(({ base }) => base >= to),
  ];
  const isWhole = all.every(({ base }, i) => i === 0 || base === all[i - 1]!.next);
  // The first extent may begin with deleted records, which cannot be uploaded again.
  const isAll = all[0]!.base <= Math.max(extents[0]!.base, logStartOffset) && all.at(-1)!.next === extents.at(-1)!.next;
  return isWhole && isAll ? all : undefined;
}
