import { assert } from './assert.ts';
import type { ByteRange } from './object-store.ts';

/** The bytes that `range` means in an object of `size` bytes; `to` is exclusive and never below `from`. */
export function resolveRange(range: ByteRange | undefined, size: number): { from: number; to: number } {
  if (range === undefined) return { from: 0, to: size };
  checkRange(range);
  const from = range.from < 0 ? Math.max(0, size + range.from) : Math.min(range.from, size);
  return { from, to: Math.max(from, Math.min(range.to ?? size, size)) };
}

export function checkRange({ from, to }: ByteRange): void {
  assert(Number.isSafeInteger(from) && (to === undefined || Number.isSafeInteger(to)), `Not a range: ${from} to ${to}`);
  assert(to === undefined || from >= 0, 'A range that counts from the end must not have an end');
}
