/** Models compaction, and a consumer's view of a compacted log. */
const KEYS = 40;

export interface Compaction {
  /** Below this offset, only the last record of each key is kept. */
  readonly to: number;
  /** Below this offset, tombstones are removed too. */
  readonly removeTo: number;
}

export const NOT_COMPACTED: Compaction = { to: 0, removeTo: 0 };

function keyOf(offset: number): number {
  return (Math.imul(offset, 2_654_435_761) >>> 9) % KEYS;
}

function isDeletion(offset: number): boolean {
  return (Math.imul(offset, 40_503) >>> 3) % 3 === 0;
}

/** The offsets in [from, end) that survive compaction. */
export function compacted(from: number, end: number, { to, removeTo }: Compaction): number[] {
  const last = new Map<number, number>();
  for (let offset = 0; offset < to; offset++) last.set(keyOf(offset), offset);
  const offsets = Array.from({ length: Math.max(0, end - from) }, (_, i) => from + i);
  return offsets.filter(
    (offset) => offset >= to || (last.get(keyOf(offset)) === offset && !(isDeletion(offset) && offset < removeTo)),
  );
}

/** The last record of each key that is not deleted. */
export function tableOf(offsets: readonly number[]): ReadonlyMap<number, number> {
  const table = new Map<number, number>();
  for (const offset of offsets) {
    if (isDeletion(offset)) table.delete(keyOf(offset));
    else table.set(keyOf(offset), offset);
  }
  return table;
}
