/**
 * Bounded decompression of untrusted batches. {@link decompress} allocates in proportion to the limit, and throws only
 * {@link ProtocolError} for corrupt or oversized input. `compress.ts` is the other direction.
 */
import { createRequire } from 'node:module';
import * as zlib from 'node:zlib';
import { messageOf } from '../std/message-of.ts';
import { decompressLz4 } from './lz4.ts';
import { ExpansionError, ProtocolError } from './protocol-error.ts';
import { decompressSnappy } from './snappy.ts';
import { withEnforcedSizes, zstdFrames, zstdOutputBytesMax } from './zstd-frame.ts';

export const Codec = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const;
export type Codec = (typeof Codec)[keyof typeof Codec];

type Decompress = (input: Uint8Array, outputBytesMax: number) => Uint8Array;

/** Node allocates this much for each zstd frame, however small, so the limit on bytes also limits the frames. */
const FRAME_COST_BYTES = 16 * 1024;
const FREE_FRAMES = 8;

const zstd = loadZstd();

export function canDecompress(codec: number): boolean {
  return codec === Codec.zstd ? zstd !== undefined : codec >= Codec.none && codec <= Codec.lz4;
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
  if (zstd === undefined) throw new ProtocolError('Compression codec zstd is not available on this machine');
  const decompressFrame = zstd;
  const bound = zstdOutputBytesMax(input);
  if (bound > outputBytesMax)
    throw new ExpansionError(`Decompression may produce ${bound} bytes, but the limit is ${outputBytesMax}`);
  // Node 22, and some releases of 24, silently stop after the first frame.
  const frames = zstdFrames(input, FREE_FRAMES + Math.floor(outputBytesMax / FRAME_COST_BYTES));
  let roomBytes = outputBytesMax;
  const parts = frames.map((frame) => {
    const part = guarded(() => decompressFrame(frame, Math.max(roomBytes, 1)));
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

/**
 * Node has zstd from 22.15. Older versions use a package with prebuilt binaries. A WebAssembly build would not do: it
 * reads corrupt frames differently, and compaction needs the same result on every replica.
 */
function loadZstd(): Decompress | undefined {
  const builtIn = (zlib as { zstdDecompressSync?: (input: Uint8Array, options: zlib.ZlibOptions) => Uint8Array })
    .zstdDecompressSync;
  if (builtIn !== undefined) return (input, outputBytesMax) => builtIn(input, { maxOutputLength: outputBytesMax });
  try {
    const module: typeof import('@toondepauw/node-zstd') = createRequire(import.meta.url)('@toondepauw/node-zstd');
    const decoder = new module.Decoder();
    return (input) => {
      const { buffer, byteOffset, length } = withEnforcedSizes(input);
      return decoder.decodeSync(Buffer.from(buffer, byteOffset, length));
    };
  } catch {
    return undefined;
  }
}
