/** Constants from https://github.com/apache/parquet-format/blob/master/src/main/thrift/parquet.thrift */
import type { Storage } from './storage.ts';

/** At both ends of a file. The footer's length precedes the trailing one. */
export const MAGIC = Uint8Array.of(0x50, 0x41, 0x52, 0x31);

export const PHYSICAL_TYPE: Readonly<Record<Storage, number>> = {
  boolean: 0,
  int: 1,
  long: 2,
  float: 4,
  double: 5,
  binary: 6,
  fixed: 7,
};

export const Repetition = { required: 0, optional: 1, repeated: 2 } as const;
/** The older form of {@link LogicalType}. `timestamp` is TIMESTAMP_MICROS. */
export const ConvertedType = { string: 0, map: 1, list: 3, decimal: 5, date: 6, timestamp: 10 } as const;
/** Field ids of the union LogicalType. */
export const LogicalType = { string: 1, map: 2, list: 3, decimal: 5, date: 6, timestamp: 8 } as const;
/** Field id of microseconds in the union TimeUnit. */
export const MICROS = 2;
export const Encoding = { plain: 0, rle: 3 } as const;
export const DATA_PAGE = 0;

export const CODEC_NUMBER = { none: 0, gzip: 2, zstd: 6 } as const;
export type CodecName = keyof typeof CODEC_NUMBER;

export interface PageCompression {
  readonly codec: CodecName;
  /** Must return a new buffer, because `bytes` is reused. */
  compress(bytes: Uint8Array): Uint8Array;
}

/** `sizeBytes` is the uncompressed size. */
export type PageDecompress = (codec: CodecName, bytes: Uint8Array, sizeBytes: number) => Uint8Array;

/** The file is corrupt or from another writer. */
export class ParquetError extends Error {
  override name = 'ParquetError';
}
