import * as zlib from 'node:zlib';
import { Codec } from '../kafka-protocol/compression.ts';
import type { BatchOptions } from '../kafka-protocol/records.ts';

export type CompressionName = 'none' | 'gzip' | 'zstd';
export type Compressor = BatchOptions['compression'];

export function compressorOf(name: CompressionName): Compressor {
  if (name === 'none') return undefined;
  if (name === 'gzip') return { codec: Codec.gzip, compress: zlib.gzipSync };
  const compress = (zlib as { zstdCompressSync?: (input: Uint8Array) => Uint8Array }).zstdCompressSync;
  if (compress === undefined) throw new Error('Compression with zstd needs Node.js 22.15 or newer. Use gzip');
  return { codec: Codec.zstd, compress };
}
