import type { DiskFile } from '../../../std/disk.ts';
import { endOf, type Hole } from './hole.ts';

/** Appends `pieces` at `position`, except for the `holes` in them. */
export async function writeAround(
  file: DiskFile,
  position: number,
  pieces: readonly Uint8Array[],
  holes: readonly Hole[],
): Promise<void> {
  const end = pieces.reduce((sum, { length }) => sum + length, position);
  let from = position;
  for (const hole of [...holes, { position: end, sizeBytes: 0 }]) {
    if (hole.position > from) await file.write(from, slice(pieces, from - position, hole.position - position));
    from = endOf(hole);
  }
}

function slice(pieces: readonly Uint8Array[], from: number, to: number): Uint8Array[] {
  const slices: Uint8Array[] = [];
  let at = 0;
  for (const piece of pieces) {
    if (at < to && at + piece.length > from) slices.push(piece.subarray(Math.max(0, from - at), to - at));
    at += piece.length;
  }
  return slices;
}
