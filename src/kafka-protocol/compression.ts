/**
 * Bounded decompression of untrusted batches. {@link decompress} allocates in proportion to the limit, and throws only
 * {@link ProtocolError} for corrupt or oversized input. `compress.ts` is the other direction.
 */
import * as zlib from 'node:zlib';
import { messageOf } from '../std/message-of.ts';
import { decompressLz4 } from './lz4.ts';
import { ExpansionError, ProtocolError } from './protocol-error.ts';
import { decompressSnappy } from './snappy.ts';
import { zstdFrames, zstdOutputBytesMax } from './zstd-frame.ts';

export const Codec = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const;
export type Codec = (typeof Codec)[keyof typeof Codec];

/** Node allocates this much for each zstd frame, however small, so the limit on bytes also limits the frames. */
const FRAME_COST_BYTES = 16 * 1024;
const FREE_FRAMES = 8;

export function canDecompress(codec: number): boolean {
  return codec >= Codec.none && codec <= Codec.zstd;
}

export function decompress(codec: number, input: Uint8Array, outputBytesMax: number): Uint8Array {
  switch (codec) {
    case Codec.none:
      if (input.length > outputBytesMax) throw new ProtocolError(`More than ${outputBytesMax} bytes of records`);
      return input;
    case Codec.gzip:
      return guarded(() => zlib.gunzipSync(input, { maxOutputLength: outputBytesMax }));
    case Codec.snappy:
      return decompressSnappy(input, outputBytesMax);
    case Codec.lz4:
      return decompressLz4(input, outputBytesMax);
    case Codec.zstd:
      return decompressZstd(input, outputBytesMax);
    default:
      throw new ProtocolError(`Unknown compression codec ${codec}`);
  }
}

function decompressZstd(input: Uint8Array, outputBytesMax: number): Uint8Array {
  const bound = zstdOutputBytesMax(input);
  if (bound > outputBytesMax)
    throw new ExpansionError(`Decompression may produce ${bound} bytes, but the limit is ${outputBytesMax}`);
  const frames = zstdFrames(input, FREE_FRAMES + Math.floor(outputBytesMax / FRAME_COST_BYTES));
  let roomBytes = outputBytesMax;
  const parts = frames.map((frame) => {
    const part = guarded(() => zlib.zstdDecompressSync(frame, { maxOutputLength: Math.max(roomBytes, 1) }));
    roomBytes -= part.length;
    return part;
  });
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
}

/** Converts a library's errors to {@link ProtocolError}. */
function guarded(action: () => Uint8Array): Uint8Array {
  try {
    return action();
  } catch (error) {
    const message = `Decompression failed: ${messageOf(error)}`;
    const isTooLarge = (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE';
    throw isTooLarge ? new ExpansionError(message) : new ProtocolError(message);
  }
}
