/**
 * Decides which records are uploaded together. A partition that gets a few records now and then would soon have thousands of small
 * extents, so some are uploaded again as one, and some of those later, too.
 */
import { dataNumberOf, isPack } from './backup-keys.ts';
import type { ExtentRules } from './extent-rules.ts';
import { type Extent, isIncomplete, type Point, type PointRow } from './point.ts';
import type { NextExtent, SettleQuestion } from './questions.ts';

/** Of the records behind those that are uploaded. */
export function nextExtent(extents: readonly Extent[], { joined, fullBytes }: ExtentRules): NextExtent {
  let first = extents.length;
  for (let level = 0; ; level++) {
    let start = first;
    while (start > 0 && extents[start - 1]!.level <= level && extents[start - 1]!.sizeBytes < fullBytes) start--;
    if (first - start < joined - 1) return { from: extents[first]?.base ?? extents.at(-1)?.next, level };
    first = start;
  }
}

/** Packs that nothing should be in any more. */
export function oldPacks({ objects, number }: Point, { packPoints }: ExtentRules): ReadonlySet<string> {
  return new Set([...objects.keys()].filter((key) => isPack(key) && dataNumberOf(key)! < number - packPoints));
}

/** Records that are to become large objects: from before the backup began, or in old packs. */
export function unsettled(
  row: PointRow,
  old: ReadonlySet<string>,
): Pick<SettleQuestion, 'from' | 'to' | 'level'> | undefined {
  const { extents } = row;
  if (extents.length > 0 && isIncomplete(row)) return { to: extents[0]!.base, level: 0 };
  const first = old.size === 0 ? -1 : extents.findIndex(({ key }) => old.has(key));
  if (first === -1) return undefined;
  let end = first + 1;
  while (end < extents.length && old.has(extents[end]!.key)) end++;
  const some = extents.slice(first, end);
  return { from: some[0]!.base, to: some.at(-1)!.next, level: Math.max(...some.map(({ level }) => level)) };
}

/** With new ones at the end, which may be in the place of some. */
export function withUploaded(extents: readonly Extent[], uploaded: readonly Extent[]): readonly Extent[] {
  const base = uploaded[0]?.base ?? Number.POSITIVE_INFINITY;
  const before = extents.filter(({ next }) => next <= base);
  // Unless they meet, the records between them were deleted, and all before.
  return uploaded.length === 0 || before.at(-1)?.next === base ? [...before, ...uploaded] : uploaded;
}

/** With others in the place of the same records, or in front; undefined if they do not fit any more. */
export function withSettled(
  { extents, logStartOffset }: PointRow,
  settled: readonly Extent[],
): readonly Extent[] | undefined {
  const from = settled[0]!.base;
  const to = settled.at(-1)!.next;
  const all = [...extents.filter(({ next }) => next <= from), ...settled, ...extents.filter(({ base }) => base >= to)];
  const isWhole = all.every(({ base }, i) => i === 0 || base === all[i - 1]!.next);
  // The first extent may begin with deleted records, which cannot be uploaded again.
  const isAll = all[0]!.base <= Math.max(extents[0]!.base, logStartOffset) && all.at(-1)!.next === extents.at(-1)!.next;
  return isWhole && isAll ? all : undefined;
}
