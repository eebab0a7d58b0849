/**
 * Packs bytes for another thread. Small pieces are copied into one transferable buffer. Shared memory, and whole
 * buffers that the sender gives away, are passed without copying.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ThreadMessage } from '../std/thread.ts';

/** Copying this much takes well under a millisecond. */
const BYTES_PER_TURN = 2 ** 18;

export interface PackedMessage {
  readonly body: unknown;
  /** The length of each piece; −1 stands for the next entry of `whole`. */
  readonly lengths: Float64Array;
  readonly copied: ArrayBuffer;
  readonly whole: readonly Uint8Array[];
}

export interface Packed {
  readonly message: PackedMessage;
  readonly transfer: readonly ArrayBuffer[];
}

/** With `givesAway`, a piece that covers its entire buffer is transferred, and so detached here. */
export async function pack({ body, bytes }: ThreadMessage, givesAway: boolean): Promise<Packed> {
  const lengths = new Float64Array(bytes.length);
  const whole: Uint8Array[] = [];
  const given = new Set<ArrayBuffer>();
  let copiedBytes = 0;
  bytes.forEach((piece, index) => {
    const { buffer, length } = piece;
    const isGiven = buffer instanceof ArrayBuffer && givesAway && length === buffer.byteLength && length > 0;
    const isWhole = isGiven || !(buffer instanceof ArrayBuffer);
    lengths[index] = isWhole ? -1 : length;
    if (isWhole) whole.push(piece);
    else copiedBytes += length;
    if (isGiven) given.add(buffer);
  });
  const copied = new Uint8Array(copiedBytes);
  let at = 0;
  let turnEnd = BYTES_PER_TURN;
  for (const [index, piece] of bytes.entries()) {
    if (lengths[index] === -1) continue;
    for (let from = 0; from < piece.length;) {
      const part = piece.subarray(from, from + BYTES_PER_TURN);
      copied.set(part, at);
      from += part.length;
      at += part.length;
      if (at < turnEnd) continue;
      await nextTurn();
      turnEnd = at + BYTES_PER_TURN;
    }
  }
  return { message: { body, lengths, copied: copied.buffer, whole }, transfer: [copied.buffer, ...given] };
}

export function unpack({ body, lengths, copied, whole }: PackedMessage): ThreadMessage {
  let at = 0;
  let next = 0;
  const bytes = Array.from(lengths, (length) => {
    if (length === -1) return whole[next++]!;
    at += length;
    return new Uint8Array(copied, at - length, length);
  });
  return { body, bytes };
}
