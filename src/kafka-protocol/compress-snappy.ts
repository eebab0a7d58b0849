/** Snappy encoder, with the framing and block size of Kafka's Java clients. `snappy.ts` describes the format. */
import { eachMatch } from './each-match.ts';
import { copyLiteral, FRAMING_HEADER_BYTES, FRAMING_MAGIC } from './snappy.ts';

const BLOCK_BYTES = 32 * 1024;
const COPY_BYTES_MAX = 64;

export function compressSnappy(input: Uint8Array): Uint8Array {
  const blocks = Math.ceil(input.length / BLOCK_BYTES);
  // At worst, the tags of literals add a byte in 65.
  const output = new Uint8Array(FRAMING_HEADER_BYTES + input.length + (input.length >>> 5) + 16 * blocks);
  const view = new DataView(output.buffer);
  output.set(FRAMING_MAGIC);
  view.setInt32(8, 1);
  view.setInt32(12, 1);
  let to = FRAMING_HEADER_BYTES;
  for (let from = 0; from < input.length; from += BLOCK_BYTES) {
    const end = encodeBlock(input.subarray(from, from + BLOCK_BYTES), output, to + 4);
    view.setInt32(to, end - to - 4);
    to = end;
  }
  return output.subarray(0, to);
}

/** Returns the end of the block in `output`. */
function encodeBlock(block: Uint8Array, output: Uint8Array, start: number): number {
  let to = start;
  for (let left = block.length; left > 0; left >>>= 7) output[to++] = left < 0x80 ? left : left | 0x80;
  const lastAt = eachMatch(block, (literalAt, at, distance, length) => {
    to = writeCopies(distance, length, output, writeLiteral(block, literalAt, at - literalAt, output, to));
  });
  return writeLiteral(block, lastAt, block.length - lastAt, output, to);
}

function writeLiteral(block: Uint8Array, from: number, length: number, output: Uint8Array, start: number): number {
  if (length === 0) return start;
  let to = start;
  const lengthBytes = length <= 60 ? 0 : length <= 256 ? 1 : 2;
  output[to++] = (lengthBytes === 0 ? length - 1 : 59 + lengthBytes) << 2;
  for (let index = 0; index < lengthBytes; index++) output[to++] = (length - 1) >>> (8 * index);
  copyLiteral(block, from, output, to, length);
  return to + length;
}

function writeCopies(distance: number, length: number, output: Uint8Array, start: number): number {
  let to = start;
  for (let left = length; left > 0; left -= COPY_BYTES_MAX) {
    const isShort = left >= 4 && left < 12 && distance < 2048;
    output[to++] = isShort
      ? 1 | ((left - 4) << 2) | ((distance >>> 8) << 5)
      : 2 | ((Math.min(left, COPY_BYTES_MAX) - 1) << 2);
    output[to++] = distance;
    if (!isShort) output[to++] = distance >>> 8;
  }
  return to;
}
