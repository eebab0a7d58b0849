/** Compresses the records of a batch. The bytes of gzip and zstd can differ between versions of Node. */
import { createRequire } from 'node:module';
import * as zlib from 'node:zlib';
import { compressLz4 } from './compress-lz4.ts';
import { compressSnappy } from './compress-snappy.ts';
import { Codec } from './compression.ts';
import { withDeclaredSize } from './zstd-frame.ts';

/** The package is not told the input's size, so higher levels set up huge tables for even the smallest batch. */
const PACKAGE_ZSTD_LEVEL_MAX = 9;

interface BuiltInZstd {
  zstdCompressSync?(input: Uint8Array, options: { params: Record<number, number>; pledgedSrcSize: number }): Uint8Array;
  readonly constants: { readonly ZSTD_c_compressionLevel?: number };
}

let zstdPackage: typeof import('@toondepauw/node-zstd') | undefined;

/** Only gzip and zstd have levels. Throws for a codec that `canDecompress` denies. */
export function compress(codec: Codec, input: Uint8Array, level: number): Uint8Array {
  switch (codec) {
    case Codec.none:
      return input;
    case Codec.gzip:
      return zlib.gzipSync(input, { level });
    case Codec.snappy:
      return compressSnappy(input);
    case Codec.lz4:
      return compressLz4(input);
    case Codec.zstd:
      return compressZstd(input, level);
  }
}

/** The frame declares its size, which gives readers an exact bound. */
function compressZstd(input: Uint8Array, level: number): Uint8Array {
  const { zstdCompressSync, constants } = zlib as BuiltInZstd;
  const { buffer, byteOffset, length } = input;
  if (zstdCompressSync !== undefined) {
    return zstdCompressSync(input, { params: { [constants.ZSTD_c_compressionLevel!]: level }, pledgedSrcSize: length });
  }
  zstdPackage ??= createRequire(import.meta.url)('@toondepauw/node-zstd');
  const encoder = new zstdPackage!.Encoder(Math.min(level, PACKAGE_ZSTD_LEVEL_MAX));
  return withDeclaredSize(encoder.encodeSync(Buffer.from(buffer, byteOffset, length)), length);
}
