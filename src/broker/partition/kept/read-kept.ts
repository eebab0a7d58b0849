/** Reads batches from kept files, as a `.log` file would have them. What is missing there reads as zeros. */
import { BLOCK_BYTES } from '../../../std/disk.ts';
import { type KeptPlace, placeAfter, removeStamps, slotsEnd } from '../../../std/kept-place.ts';
import { type PagePool, pageClassOf } from '../log/page-pool.ts';
import { stampStoredBatch } from '../log/stored-batch.ts';
import type { Hole } from './hole.ts';
import type { KeptFiles } from './kept-files.ts';

/** Ranges that are closer than this share one read. */
const GAP_BYTES_MAX = 32 * 1024;
/** The base offset, length and leader epoch of a batch. */
const HEAD_BYTES = 16;

/** Asks for the bytes of a hole from `from` on. */
export interface HolePart {
  readonly hole: Hole;
  readonly from: number;
  readonly target: Uint8Array;
}

export interface ReadOptions {
  /** Reads the disk itself, and leaves the page cache to consumers. */
  readonly isDirect?: boolean;
  readonly pool?: PagePool | undefined;
}

/** A range of a kept file, and where it goes. */
interface Range {
  readonly keptId: number;
  readonly position: number;
  readonly target: Uint8Array;
}

export async function readKept(kept: KeptFiles, parts: readonly HolePart[], options: ReadOptions): Promise<void> {
  const planned = parts.map((part) => {
    const place = placeAfter(part.hole.place, part.from);
    return { part, place, slots: new Uint8Array(slotsEnd(place, part.target.length) - place.slotPosition) };
  });
  const ranges = planned.flatMap(({ part, place, slots }) => rangesOf(place, part.target, slots));
  // All of them must end before the caller may reuse its memory.
  const reads = await Promise.allSettled(nearby(ranges).map((group) => readGroup(kept, group, options)));
  for (const read of reads) if (read.status === 'rejected') throw read.reason;
  for (const { part, place, slots } of planned) {
    removeStamps(part.target, place, slots);
    if (part.from < HEAD_BYTES) stampHead(part);
  }
}

function rangesOf({ keptId, position, slotPosition }: KeptPlace, target: Uint8Array, slots: Uint8Array): Range[] {
  return [
    { keptId, position, target },
    { keptId, position: slotPosition, target: slots },
  ];
}

/** The ranges of one read. */
interface Group {
  readonly keptId: number;
  readonly ranges: Range[];
  end: number;
}

function nearby(ranges: readonly Range[]): Group[] {
  const groups: Group[] = [];
  for (const range of ranges.toSorted((a, b) => a.keptId - b.keptId || a.position - b.position)) {
    const last = groups.at(-1);
    const end = range.position + range.target.length;
    if (last?.keptId === range.keptId && range.position - last.end < GAP_BYTES_MAX) {
      last.ranges.push(range);
      last.end = Math.max(last.end, end);
    } else groups.push({ keptId: range.keptId, ranges: [range], end });
  }
  return groups;
}

async function readGroup(
  kept: KeptFiles,
  { keptId, ranges, end }: Group,
  { isDirect, pool }: ReadOptions,
): Promise<void> {
  const { position } = ranges[0]!;
  const start = position - (position % BLOCK_BYTES);
  const length = Math.ceil((end - start) / BLOCK_BYTES) * BLOCK_BYTES;
  const use = await kept.use(keptId, isDirect === true);
  const page = pool?.take(pageClassOf(length), length) ?? new Uint8Array(length);
  try {
    const bytes = page.subarray(0, length);
    bytes.fill(0, (await use?.file.readInto(start, bytes)) ?? 0);
    for (const { position: at, target } of ranges) target.set(bytes.subarray(at - start, at - start + target.length));
  } finally {
    use?.release();
    pool?.giveBack(page);
  }
}

/** The WAL has the batch as it was proposed, without the fields that apply sets. */
function stampHead({ hole, from, target }: HolePart): void {
  const head = new Uint8Array(HEAD_BYTES);
  const inside = target.subarray(0, HEAD_BYTES - from);
  head.set(inside, from);
  stampStoredBatch(head, 0, hole.baseOffset, hole.leaderEpoch);
  inside.set(head.subarray(from, from + inside.length));
}
