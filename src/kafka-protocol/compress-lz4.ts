/** LZ4 frame encoder. It writes independent blocks of 64 KB, as Kafka does; Java clients read no dependent ones. */
import { BLOCK_BYTES_MAX, eachMatch, MATCH_BYTES_MIN } from './each-match.ts';
import { copyLiteral } from './snappy.ts';

/** Magic, flags, block size, and the checksum of those two. `lz4.ts` describes the format. */
const FRAME_HEADER = Uint8Array.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82);
const STORED = 0x8000_0000;
/** A block can grow by a byte in 255 before it is stored as it is instead. */
const GROWTH_BYTES_MAX = 512;

export function compressLz4(input: Uint8Array): Uint8Array {
  const blocks = Math.ceil(input.length / BLOCK_BYTES_MAX);
  const output = new Uint8Array(FRAME_HEADER.length + input.length + 4 * (blocks + 1) + GROWTH_BYTES_MAX);
  const view = new DataView(output.buffer);
  output.set(FRAME_HEADER);
  let to = FRAME_HEADER.length;
  for (let from = 0; from < input.length; from += BLOCK_BYTES_MAX) {
    const block = input.subarray(from, from + BLOCK_BYTES_MAX);
    const start = to + 4;
    const size = Math.min(encodeBlock(block, output, start) - start, block.length);
    if (size === block.length) output.set(block, start);
    view.setUint32(to, size === block.length ? STORED + size : size, true);
    to = start + size;
  }
  view.setUint32(to, 0);
  return output.subarray(0, to + 4);
}

/** Returns the end of the block in `output`. */
function encodeBlock(block: Uint8Array, output: Uint8Array, start: number): number {
  let to = start;
  const lastAt = eachMatch(block, (literalAt, at, distance, length) => {
    const extra = length - MATCH_BYTES_MIN;
    const next = writeLiterals(block, literalAt, at - literalAt, Math.min(extra, 15), output, to);
    output[next] = distance;
    output[next + 1] = distance >>> 8;
    to = writeLength(extra, output, next + 2);
  });
  return writeLiterals(block, lastAt, block.length - lastAt, 0, output, to);
}

function writeLiterals(
  block: Uint8Array,
  from: number,
  length: number,
  matchNibble: number,
  output: Uint8Array,
  start: number,
): number {
  output[start] = (Math.min(length, 15) << 4) | matchNibble;
  const to = writeLength(length, output, start + 1);
  copyLiteral(block, from, output, to, length);
  return to + length;
}

/** Writes what the token's four bits cannot hold. */
function writeLength(length: number, output: Uint8Array, start: number): number {
  let to = start;
  for (let left = length - 15; left >= 0; left -= 255) output[to++] = Math.min(left, 255);
  return to;
}
