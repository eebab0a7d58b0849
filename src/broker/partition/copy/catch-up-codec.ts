/**
 * Wire format of a partition's snapshot transfer (catch-up).
 *
 *     position = version int8 (0) | log end int64 | epoch of the last record int32 (-1 if none)
 *                | if the follower has a partial copy: from, to, index, term: int64 each
 *     piece    = kind int8 | CRC-32C uint32 of kind and body | body
 *     kind 1 begin: version int8 (0) | offset int64 of the first batch that follows | state length int32
 *                   version 1, for a compacted log: the same | offset int64 below which there may be gaps
 *                   then optionally is resumed bool | log start, common start, bytes of data: int64 each
 *     kind 2 data:  log bytes; a batch may span pieces
 *     kind 3 state: after all data, the partition state without segments (see partition-checkpoint.ts)
 *
 * Each piece has its own checksum, because Kafka's omits the first bytes of a batch and TCP's is weak.
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';
import { crc32c } from '../../../std/crc32c.ts';
import type { PartitionState } from '../partition-checkpoint.ts';

const VERSION = 0;
const COMPACTED_VERSION = 1;
const KIND = { begin: 1, data: 2, state: 3 } as const;
const PIECE_HEADER_BYTES = 5;
/** The driver takes pieces of at most a mebibyte. */
export const PIECE_BODY_BYTES_MAX = 1024 * 1024 - PIECE_HEADER_BYTES;

export type CatchUpState = Omit<PartitionState, 'segments'>;

export interface CatchUpPosition {
  readonly logEndOffset: number;
  /** The last record's epoch, or -1 if there is none. */
  readonly lastEpoch: number;
  readonly kept?: KeptRange | undefined;
}

/** The offsets that a follower has from earlier transfers, of which the latest had this index and term. */
export interface KeptRange {
  readonly from: number;
  readonly to: number;
  readonly index: number;
  readonly term: number;
}

export interface CopyPlan {
  /** The batches continue the follower's {@link KeptRange}. */
  readonly isResumed: boolean;
  readonly logStartOffset: number;
  /** No replica needs earlier records on its disk. */
  readonly commonStartOffset: number;
  /** The size of all batches that follow. */
  readonly dataBytes: number;
}

export interface BeginPiece {
  readonly kind: 'begin';
  readonly fromOffset: number;
  readonly stateBytes: number;
  /** Defaults to 0. */
  readonly gapsTo?: number;
  /** A restored state has none, because no batches follow it. */
  readonly plan?: CopyPlan;
}

export type CatchUpPiece = BeginPiece | { readonly kind: 'data' | 'state'; readonly bytes: Uint8Array };

export function encodeCatchUpPosition(position: CatchUpPosition): Uint8Array {
  const writer = new ByteWriter(16);
  writer.int8(VERSION);
  writer.int64(position.logEndOffset);
  writer.int32(position.lastEpoch);
  const { kept } = position;
  if (kept !== undefined) for (const value of [kept.from, kept.to, kept.index, kept.term]) writer.int64(value);
  return Buffer.concat(writer.finish());
}

export function decodeCatchUpPosition(bytes: Uint8Array): CatchUpPosition {
  const reader = new ByteReader(bytes);
  const version = reader.int8();
  assert(version === VERSION, `A snapshot transfer position has unknown version ${version}`);
  const own = { logEndOffset: reader.int64(), lastEpoch: reader.int32() };
  if (reader.remaining === 0) return own;
  return { ...own, kept: { from: reader.int64(), to: reader.int64(), index: reader.int64(), term: reader.int64() } };
}

export function encodeCatchUpPiece(piece: CatchUpPiece): Uint8Array {
  const kind = KIND[piece.kind];
  const body = piece.kind === 'begin' ? encodeBegin(piece) : piece.bytes;
  const header = Buffer.alloc(PIECE_HEADER_BYTES);
  header[0] = kind;
  header.writeUInt32BE(crc32c(body, crc32c(header.subarray(0, 1))), 1);
  return Buffer.concat([header, body]);
}

/** Throws if the piece is corrupt or of an unknown kind. */
export function decodeCatchUpPiece(bytes: Uint8Array): CatchUpPiece {
  const reader = new ByteReader(bytes);
  const kind = reader.int8();
  const checksum = reader.uint32();
  const body = bytes.subarray(PIECE_HEADER_BYTES);
  if (crc32c(body, crc32c(bytes.subarray(0, 1))) !== checksum)
    throw new Error('A snapshot piece has a checksum mismatch');
  switch (kind) {
    case KIND.begin: {
      const version = reader.int8();
      if (version !== VERSION && version !== COMPACTED_VERSION) {
        throw new Error(`The snapshot has unknown version ${version}`);
      }
      const begin = { kind: 'begin', fromOffset: reader.int64(), stateBytes: reader.int32() } as const;
      const gaps = version === VERSION ? {} : { gapsTo: reader.int64() };
      return { ...begin, ...gaps, ...(reader.remaining > 0 && { plan: readPlan(reader) }) };
    }
    case KIND.data:
      return { kind: 'data', bytes: body };
    case KIND.state:
      return { kind: 'state', bytes: body };
    default:
      throw new Error(`A snapshot piece has unknown kind ${kind}`);
  }
}

function encodeBegin(piece: BeginPiece): Uint8Array {
  const { fromOffset, stateBytes, gapsTo = 0, plan } = piece;
  const writer = new ByteWriter(24);
  writer.int8(gapsTo === 0 ? VERSION : COMPACTED_VERSION);
  writer.int64(fromOffset);
  writer.int32(stateBytes);
  if (gapsTo > 0) writer.int64(gapsTo);
  if (plan !== undefined) {
    writer.bool(plan.isResumed);
    for (const value of [plan.logStartOffset, plan.commonStartOffset, plan.dataBytes]) writer.int64(value);
  }
  return Buffer.concat(writer.finish());
}

function readPlan(reader: ByteReader): CopyPlan {
  return {
    isResumed: reader.bool(),
    logStartOffset: reader.int64(),
    commonStartOffset: reader.int64(),
    dataBytes: reader.int64(),
  };
}
