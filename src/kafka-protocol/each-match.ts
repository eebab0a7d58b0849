/** Finds repeated bytes for the LZ4 and snappy encoders: greedily, with one candidate for each hash of four bytes. */

/** Positions and distances then fit into 16 bits. */
export const BLOCK_BYTES_MAX = 64 * 1024;
export const MATCH_BYTES_MIN = 4;
/** LZ4 decoders require that no match starts in a block's last 12 bytes, or reaches into its last 5. */
const START_MARGIN_BYTES = 12;
const END_MARGIN_BYTES = 5;
const HASH_BITS = 14;
/** The search takes longer steps after every 64 misses, which passes quickly over bytes that do not compress. */
const MISS_BITS = 6;

const positions = new Uint16Array(2 ** HASH_BITS);

/** The bytes from `literalAt` to `at` are literals. The next `length` repeat those that are `distance` earlier. */
export type MatchVisitor = (literalAt: number, at: number, distance: number, length: number) => void;

/** Returns the position of the literals after the last match. */
export function eachMatch(block: Uint8Array, visit: MatchVisitor): number {
  const view = new DataView(block.buffer, block.byteOffset, block.length);
  const startMax = block.length - START_MARGIN_BYTES;
  const endMax = block.length - END_MARGIN_BYTES;
  positions.fill(0);
  let literalAt = 0;
  let misses = 0;
  for (let at = 1; at <= startMax;) {
    const word = view.getInt32(at, true);
    const hash = Math.imul(word, 0x9e37_79b1) >>> (32 - HASH_BITS);
    const distance = at - positions[hash]!;
    positions[hash] = at;
    if (view.getInt32(at - distance, true) !== word) {
      at += 1 + (misses++ >>> MISS_BITS);
      continue;
    }
    let end = at + MATCH_BYTES_MIN;
    while (end + 4 <= endMax && view.getInt32(end, true) === view.getInt32(end - distance, true)) end += 4;
    while (end < endMax && block[end] === block[end - distance]) end++;
    while (at > literalAt && at > distance && block[at - 1] === block[at - 1 - distance]) at--;
    visit(literalAt, at, distance, end - at);
    literalAt = end;
    at = end;
    misses = 0;
  }
  return literalAt;
}
