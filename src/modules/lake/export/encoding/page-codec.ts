/** Compresses Parquet pages with zstd, from Node 22.15+ or an optional package. The fallback is gzip. */
import { createRequire } from 'node:module';
import * as zlib from 'node:zlib';
import { Codec, decompress } from '../../../../kafka-protocol/compression.ts';
import { withDeclaredSize } from '../../../../kafka-protocol/zstd-frame.ts';
import type { PageCompression, PageDecompress } from '../../../../parquet/format.ts';

/** Higher levels cost more than they save on these pages. */
const ZSTD_LEVEL = 1;
const GZIP_LEVEL = 1;

interface ZstdOptions {
  readonly params: Record<number, number>;
  readonly pledgedSrcSize: number;
}

type ZstdCompressSync = (input: Uint8Array, options: ZstdOptions) => Uint8Array;

export const pageCompression: PageCompression = loadZstd() ?? {
  codec: 'gzip',
  compress: (bytes) => zlib.gzipSync(bytes, { level: GZIP_LEVEL }),
};

export const decompressPage: PageDecompress = (codec, bytes, sizeBytes) => decompress(Codec[codec], bytes, sizeBytes);

function loadZstd(): PageCompression | undefined {
  const { zstdCompressSync, constants } = zlib as {
    zstdCompressSync?: ZstdCompressSync;
    constants: { ZSTD_c_compressionLevel?: number };
  };
  if (zstdCompressSync !== undefined) {
    const params = { [constants.ZSTD_c_compressionLevel!]: ZSTD_LEVEL };
    return { codec: 'zstd', compress: (bytes) => zstdCompressSync(bytes, { params, pledgedSrcSize: bytes.length }) };
  }
  try {
    const module: typeof import('@toondepauw/node-zstd') = createRequire(import.meta.url)('@toondepauw/node-zstd');
    const encoder = new module.Encoder(ZSTD_LEVEL);
    return {
      codec: 'zstd',
      // Brokers read a page only if it declares its size.
      compress: ({ buffer, byteOffset, length }) =>
        withDeclaredSize(encoder.encodeSync(Buffer.from(buffer, byteOffset, length)), length),
    };
  } catch {
    return undefined;
  }
}
