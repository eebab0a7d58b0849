/**
 * The command for batches of which at least one is deduplicated by content.
 *
 *     body  = count int32 | count × (transaction number int64, 0 for none | flags int8 | digest uint32) | batches
 *     flags = 1: the batch has a digest · 2: it may rewind its producer's sequence
 */
import { assert } from '../../../std/assert.ts';
import { COMMON_BYTES, commandHeader } from '../command-header.ts';
import { readInt32, readInt64, writeInt32, writeInt64 } from '../log/stored-batch.ts';
import type { BatchContent } from './batch-content.ts';

export const DIGESTED_BATCHES_KIND = 40;
export const DIGESTED_ROW_BYTES = 13;
const ROWS_AT = COMMON_BYTES + 4;
const HAS_DIGEST = 1;
const MAY_REWIND = 2;

export interface DigestedHeader {
  readonly timeMs: number;
  readonly numbers: readonly number[];
  readonly contents: readonly (BatchContent | undefined)[];
}

export function digestedHeaderBytes(count: number): number {
  return ROWS_AT + count * DIGESTED_ROW_BYTES;
}

export function encodeDigestedHeader({ timeMs, numbers, contents }: DigestedHeader): Uint8Array {
  const bytes = commandHeader(DIGESTED_BATCHES_KIND, timeMs, digestedHeaderBytes(numbers.length) - COMMON_BYTES);
  writeInt32(bytes, COMMON_BYTES, numbers.length);
  for (const [row, number] of numbers.entries()) {
    const at = digestedHeaderBytes(row);
    const content = contents[row];
    writeInt64(bytes, at, number);
    bytes[at + 8] = content === undefined ? 0 : HAS_DIGEST | (content.mayRewind ? MAY_REWIND : 0);
    writeInt32(bytes, at + 9, content?.digest ?? 0);
  }
  return bytes;
}

export function decodeDigestedHeader(bytes: Uint8Array): DigestedHeader {
  const count = readInt32(bytes, COMMON_BYTES);
  assert(bytes.length >= digestedHeaderBytes(count), 'A digestedBatches command is shorter than its header');
  const numbers: number[] = [];
  const contents: (BatchContent | undefined)[] = [];
  for (let row = 0; row < count; row++) {
    const at = digestedHeaderBytes(row);
    const flags = bytes[at + 8]!;
    const digest = readInt32(bytes, at + 9) >>> 0;
    numbers.push(readInt64(bytes, at));
    contents.push((flags & HAS_DIGEST) === 0 ? undefined : { digest, mayRewind: (flags & MAY_REWIND) !== 0 });
  }
  return { timeMs: readInt64(bytes, 2), numbers, contents };
}
