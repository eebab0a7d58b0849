import { compress } from '../../../../kafka-protocol/compress.ts';
import { Codec, decompress } from '../../../../kafka-protocol/compression.ts';
import type { PageCompression, PageDecompress } from '../../../../parquet/format.ts';

/** Higher levels cost more than they save on these pages. */
const ZSTD_LEVEL = 1;

export const pageCompression: PageCompression = {
  codec: 'zstd',
  compress: (bytes) => compress(Codec.zstd, bytes, ZSTD_LEVEL),
};

export const decompressPage: PageDecompress = (codec, bytes, sizeBytes) => decompress(Codec[codec], bytes, sizeBytes);
