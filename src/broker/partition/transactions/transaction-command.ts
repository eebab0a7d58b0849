/**
 * Bodies of the transaction commands. See partition-command.ts for the header.
 *
 *     transactionalBatches   = count int32 | isResuming int8 | count × transaction number int64 (0: none) | batches
 *     endTransactions        = stamp int64 | count int32 × (identity | committed int8 | coordinator term int64)
 *     transactionalExtension = identity | the extension's command
 *     forgetProducers        = as expireProducers | the leader's applied index int64
 *     identity               = producer id int64 | epoch int16 | number int64
 *
 * Leaders write the third kind of endTransactions, which ends with the block size int32. Stored logs also have the
 * first two, and the coordinator terms of the first do not become part of the state.
 */
import { assert } from '../../../std/assert.ts';
import type { BatchesCommand, BatchesInPieces } from '../batches-command.ts';
import { COMMON_BYTES, commandHeader } from '../command-header.ts';
import { readInt32, readInt64, writeInt32, writeInt64 } from '../log/stored-batch.ts';
import type { TransactionEnd, TransactionIdentity } from '../transaction.ts';

const KIND = {
  transactionalBatches: 30,
  endTransactions: 31,
  transactionalExtension: 32,
  forgetProducers: 33,
  endTransactionsKeepingTerms: 34,
  endTransactionsInBlocks: 35,
} as const;
const END_BYTES = 27;
const IDENTITY_BYTES = 18;

/** What the kind of its command lets the end of a transaction do. */
export interface EndRules {
  readonly keepsTerms?: boolean;
  /** So many aborted transactions form a block, which a marker carries. It implies `keepsTerms`. */
  readonly blockSize?: number | undefined;
}

export type TransactionCommand =
  | {
      readonly kind: 'endTransactions';
      readonly timeMs: number;
      /** The markers' timestamp. */
      readonly stampMs: number;
      readonly ends: readonly TransactionEnd[];
      readonly rules: EndRules;
    }
  | {
      readonly kind: 'transactionalExtension';
      readonly timeMs: number;
      readonly transaction: TransactionIdentity;
      readonly body: Uint8Array;
    }
  /** Like expireProducers, but includes transactional producers whose last end the leader had applied. */
  | {
      readonly kind: 'forgetProducers';
      readonly timeMs: number;
      readonly beforeMs: number;
      readonly beforeOffset: number;
      readonly appliedIndex: number;
    };

/** As `encodeBatchesHeader`, where at least one of the batches belongs to a transaction. */
export function encodeTransactionalHeader(timeMs: number, numbers: readonly number[], isResuming: boolean): Uint8Array {
  const bytes = commandHeader(KIND.transactionalBatches, timeMs, 5 + numbers.length * 8);
  writeInt32(bytes, COMMON_BYTES, numbers.length);
  bytes[COMMON_BYTES + 4] = isResuming ? 1 : 0;
  for (const [i, number] of numbers.entries()) writeInt64(bytes, COMMON_BYTES + 5 + i * 8, number);
  return bytes;
}

export function encodeEndTransactions(
  timeMs: number,
  stampMs: number,
  ends: readonly TransactionEnd[],
  blockSize: number,
): Uint8Array {
  const bodyBytes = 12 + ends.length * END_BYTES;
  const bytes = commandHeader(KIND.endTransactionsInBlocks, timeMs, bodyBytes + 4);
  writeInt32(bytes, COMMON_BYTES + bodyBytes, blockSize);
  writeInt64(bytes, COMMON_BYTES, stampMs);
  writeInt32(bytes, COMMON_BYTES + 8, ends.length);
  for (const [i, end] of ends.entries()) {
    const at = COMMON_BYTES + 12 + i * END_BYTES;
    writeIdentity(bytes, at, end);
    bytes[at + IDENTITY_BYTES] = end.isCommitted ? 1 : 0;
    writeInt64(bytes, at + IDENTITY_BYTES + 1, end.coordinatorTerm);
  }
  return bytes;
}

export function encodeTransactionalExtensionHeader(timeMs: number, transaction: TransactionIdentity): Uint8Array {
  const bytes = commandHeader(KIND.transactionalExtension, timeMs, IDENTITY_BYTES);
  writeIdentity(bytes, COMMON_BYTES, transaction);
  return bytes;
}

export function encodeForgetProducers(
  timeMs: number,
  { beforeMs, beforeOffset, appliedIndex }: { beforeMs: number; beforeOffset: number; appliedIndex: number },
): Uint8Array {
  const bytes = commandHeader(KIND.forgetProducers, timeMs, 24);
  writeInt64(bytes, COMMON_BYTES, beforeMs);
  writeInt64(bytes, COMMON_BYTES + 8, beforeOffset);
  writeInt64(bytes, COMMON_BYTES + 16, appliedIndex);
  return bytes;
}

/** A `transactionalBatches` command as it is proposed, see `decodeBatchesInPieces`. */
export function decodeTransactionalHeader(pieces: readonly Uint8Array[]): BatchesInPieces | undefined {
  const header = pieces[0]!;
  if (header[1] !== KIND.transactionalBatches || header.length !== headerBytes(pieces.length - 1)) return undefined;
  const { timeMs, isResuming, numbers } = readBatchesHeader(header);
  return { kind: 'batchesInPieces', timeMs, batches: pieces.slice(1), isResuming, numbers };
}

/** Asserts on an unknown kind. Views into `payload`, no copies. */
export function decodeTransactionCommand(payload: Uint8Array): BatchesCommand | TransactionCommand {
  const timeMs = readInt64(payload, 2);
  switch (payload[1]) {
    case KIND.transactionalBatches: {
      const { isResuming, numbers } = readBatchesHeader(payload);
      const batches = payload.subarray(headerBytes(numbers.length));
      return { kind: 'batches', timeMs, count: numbers.length, batches, isResuming: isResuming || undefined, numbers };
    }
    case KIND.endTransactions:
    case KIND.endTransactionsKeepingTerms:
    case KIND.endTransactionsInBlocks: {
      const count = readInt32(payload, COMMON_BYTES + 8);
      const hasBlocks = payload[1] === KIND.endTransactionsInBlocks;
      const endsTo = COMMON_BYTES + 12 + count * END_BYTES;
      assert(payload.length === endsTo + (hasBlocks ? 4 : 0), 'An endTransactions command has the wrong length');
      const ends = Array.from({ length: count }, (_, i) => readEnd(payload, COMMON_BYTES + 12 + i * END_BYTES));
      const rules = {
        keepsTerms: payload[1] !== KIND.endTransactions,
        blockSize: hasBlocks ? readInt32(payload, endsTo) : undefined,
      };
      return { kind: 'endTransactions', timeMs, stampMs: readInt64(payload, COMMON_BYTES), ends, rules };
    }
    case KIND.transactionalExtension: {
      const body = payload.subarray(COMMON_BYTES + IDENTITY_BYTES);
      return { kind: 'transactionalExtension', timeMs, transaction: readIdentity(payload, COMMON_BYTES), body };
    }
    case KIND.forgetProducers:
      assert(payload.length === COMMON_BYTES + 24, 'A forgetProducers command has the wrong length');
      return {
        kind: 'forgetProducers',
        timeMs,
        beforeMs: readInt64(payload, COMMON_BYTES),
        beforeOffset: readInt64(payload, COMMON_BYTES + 8),
        appliedIndex: readInt64(payload, COMMON_BYTES + 16),
      };
    default:
      assert(false, `A partition command has unknown kind ${payload[1]}`);
  }
}

function headerBytes(count: number): number {
  return COMMON_BYTES + 5 + count * 8;
}

function readBatchesHeader(bytes: Uint8Array): { timeMs: number; isResuming: boolean; numbers: number[] } {
  const count = readInt32(bytes, COMMON_BYTES);
  assert(bytes.length >= headerBytes(count), 'A transactionalBatches command is shorter than its header');
  const numbers = Array.from({ length: count }, (_, i) => readInt64(bytes, COMMON_BYTES + 5 + i * 8));
  return { timeMs: readInt64(bytes, 2), isResuming: bytes[COMMON_BYTES + 4] === 1, numbers };
}

function readEnd(bytes: Uint8Array, at: number): TransactionEnd {
  const isCommitted = bytes[at + IDENTITY_BYTES] === 1;
  return { ...readIdentity(bytes, at), isCommitted, coordinatorTerm: readInt64(bytes, at + IDENTITY_BYTES + 1) };
}

function readIdentity(bytes: Uint8Array, at: number): TransactionIdentity {
  const producerEpoch = (bytes[at + 8]! << 8) | bytes[at + 9]!;
  return { producerId: readInt64(bytes, at), producerEpoch, number: readInt64(bytes, at + 10) };
}

function writeIdentity(
  bytes: Uint8Array,
  at: number,
  { producerId, producerEpoch, number }: TransactionIdentity,
): void {
  writeInt64(bytes, at, producerId);
  bytes[at + 8] = producerEpoch >> 8;
  bytes[at + 9] = producerEpoch;
  writeInt64(bytes, at + 10, number);
}
