/** Compresses the records of a batch. The bytes of gzip and zstd can differ between versions of Node. */
import * as zlib from 'node:zlib';
import { compressLz4 } from './compress-lz4.ts';
import { compressSnappy } from './compress-snappy.ts';
import { Codec } from './compression.ts';

/** Only gzip and zstd have levels. */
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
  const params = { [zlib.constants.ZSTD_c_compressionLevel]: level };
  return zlib.zstdCompressSync(input, { params, pledgedSrcSize: input.length });
}
