import * as zlib from 'node:zlib';
import { Codec } from '../kafka-protocol/compression.ts';
import type { BatchOptions } from '../kafka-protocol/records.ts';

export type CompressionName = 'none' | 'gzip' | 'zstd';
export type Compressor = BatchOptions['compression'];

export function compressorOf(name: CompressionName): Compressor {
  if (name === 'none') return undefined;
  if (name === 'gzip') return { codec: Codec.gzip, compress: zlib.gzipSync };
  return { codec: Codec.zstd, compress: zlib.zstdCompressSync };
}
