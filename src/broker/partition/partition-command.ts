/**
 * Format of partition commands. An unknown kind or version stops the replica, and is never skipped.
 *
 *     command = version int8 (0) | kind int8 | timeMs int64 | body
 *
 *     kind             level  body
 *     batches                 count int32 | record batches; apply sets base offset and leader epoch
 *     moveLogStart            to int64
 *     expireProducers         beforeMs int64 | beforeOffset int64
 *     extension               defined by the extension
 *     resuming         2      as for batches
 *     exported         3      next int64
 *     tiered           5      base int64 | extent, see tier/extent-row.ts
 *     released         5      to int64
 *     swept            5      through index int64
 *     untiered         5      empty
 *     removed          6      nonces of 8 bytes each
 *     relisted         16     count int32 × nonce | entries of version 5, see tier/tier-state-codec.ts
 *     compact          6      to int64 | removeTo int64
 *     compacted        6      to int64
 *     22               10     as for compact, under rules 2
 *     30 to 33         8      see transactions/transaction-command.ts
 *     40               9      see digested-batches.ts
 *     evictProducers   10     beforeMs int64 | the leader's applied index int64
 *     60 to 63         15     see shares/share-command.ts
 *     64               16     see shares/share-command.ts
 *     65 and 66        17     see shares/share-command.ts
 *     67 to 69         18     see shares/share-command.ts
 *     75 and 76        18     see shares/letter-command.ts
 *     80 to 84         17     see jobs/job-command.ts
 *     85 to 90         18     see jobs/job-command.ts
 *     copied           18     as for batches, but each is appended only at the base offset that it has
 *
 * `level` is the feature level required to propose the command. `timeMs` is the leader's time when it proposed, or -1
 * if unknown. It drives producer expiry, and is never less than a time that the leader has applied. Topic settings
 * (limits, timestamp type) take effect before proposing, so apply does not depend on them.
 */

import { assert, violated } from '../../std/assert.ts';
import type { BatchesCommand, BatchesInPieces } from './batches-command.ts';
import { COMMAND_VERSION, COMMON_BYTES, commandHeader } from './command-header.ts';
import type { CompactionRules } from './compaction/compaction-state.ts';
import { decodeJobCommand, type JobCommand, splitKinds } from './jobs/job-command.ts';
import { readInt32, readInt64, writeInt32, writeInt64 } from './log/stored-batch.ts';
import { DIGESTED_BATCHES_KIND, decodeDigestedHeader, digestedHeaderBytes } from './producers/digested-batches.ts';
import { decodeLetterCommand, type LetterCommand } from './shares/letter-command.ts';
import { decodeShareChange, type ShareChange } from './shares/share-command.ts';
import { EXTENT_ROW_BYTES, NONCE_BYTES, readExtent, readNonce, writeExtent, writeNonce } from './tier/extent-row.ts';
import { decodeRelisting, encodeRelisting } from './tier/tier-state-codec.ts';
import type { Relisting, TieredExtent } from './tier/tiered-extent.ts';
import {
  decodeTransactionalHeader,
  decodeTransactionCommand,
  type TransactionCommand,
} from './transactions/transaction-command.ts';

const KIND = {
  batches: 1,
  moveLogStart: 2,
  expireProducers: 3,
  extension: 4,
  resuming: 5,
  exported: 6,
  tiered: 7,
  released: 8,
  swept: 9,
  untiered: 10,
  removed: 11,
  relisted: 12,
  compact: 20,
  compacted: 21,
  compactBySecondRules: 22,
  evictProducers: 50,
  copied: 100,
} as const;
/** Bytes of a `batches` command before its first batch. */
export const BATCHES_HEADER_BYTES = COMMON_BYTES + 4;

export type PartitionCommand =
  | BatchesCommand
  | { readonly kind: 'moveLogStart'; readonly timeMs: number; readonly to: number }
  /** Expires producers by the time or offset of their last write. Thresholds spare a producer that just wrote again. */
  | {
      readonly kind: 'expireProducers';
      readonly timeMs: number;
      readonly beforeMs: number;
      readonly beforeOffset: number;
    }
  /** Drops producers before they expire. See evicted-producers.ts. */
  | {
      readonly kind: 'evictProducers';
      readonly timeMs: number;
      readonly beforeMs: number;
      readonly appliedIndex: number;
    }
  /** Records below `next` are exported to Iceberg, so retention and compaction may remove them. */
  | { readonly kind: 'exported'; readonly timeMs: number; readonly next: number }
  | { readonly kind: 'extension'; readonly timeMs: number; readonly body: Uint8Array }
  | { readonly kind: 'share'; readonly timeMs: number; readonly change: ShareChange }
  | LetterCommand
  | JobCommand
  | CompactionCommand
  | TransactionCommand
  | TierCommand;

/** See compaction/compaction-state.ts. */
export type CompactionCommand =
  /** Tells every replica to compact. */
  | {
      readonly kind: 'compact';
      readonly timeMs: number;
      readonly to: number;
      readonly removeTo: number;
      readonly rules?: CompactionRules;
    }
  /** Every replica has durably compacted up to `to`. */
  | { readonly kind: 'compacted'; readonly timeMs: number; readonly to: number };

/** See tier/tier-state.ts. */
export type TierCommand =
  /** The next range of records was uploaded. */
  | { readonly kind: 'tiered'; readonly timeMs: number; readonly extent: TieredExtent }
  /** Replicas may delete their local records below `to`. */
  | { readonly kind: 'released'; readonly timeMs: number; readonly to: number }
  /** The objects of all extents dropped up to this index were deleted. */
  | { readonly kind: 'swept'; readonly timeMs: number; readonly throughIndex: number }
  /** The objects of these dropped extents were deleted. */
  | { readonly kind: 'removed'; readonly timeMs: number; readonly nonces: readonly string[] }
  | ({ readonly kind: 'relisted'; readonly timeMs: number } & Relisting)
  /** Discards all tiered extents. */
  | { readonly kind: 'untiered'; readonly timeMs: number };

/** The batches follow this header as separate pieces, so they are never copied. */
export function encodeBatchesHeader(timeMs: number, count: number, isResuming = false): Uint8Array {
  return headerWithCount(isResuming ? KIND.resuming : KIND.batches, timeMs, count);
}

export function encodeCopiedHeader(timeMs: number, count: number): Uint8Array {
  return headerWithCount(KIND.copied, timeMs, count);
}

function headerWithCount(kind: number, timeMs: number, count: number): Uint8Array {
  assert(count >= 1, 'A batches command has at least one batch');
  const bytes = commandHeader(kind, timeMs, 4);
  writeInt32(bytes, COMMON_BYTES, count);
  return bytes;
}

export function encodeMoveLogStart(timeMs: number, to: number): Uint8Array {
  const bytes = commandHeader(KIND.moveLogStart, timeMs, 8);
  writeInt64(bytes, COMMON_BYTES, to);
  return bytes;
}

export function encodeEvictProducers(timeMs: number, beforeMs: number, appliedIndex: number): Uint8Array {
  const bytes = commandHeader(KIND.evictProducers, timeMs, 16);
  writeInt64(bytes, COMMON_BYTES, beforeMs);
  writeInt64(bytes, COMMON_BYTES + 8, appliedIndex);
  return bytes;
}

export function encodeExported(timeMs: number, next: number): Uint8Array {
  const bytes = commandHeader(KIND.exported, timeMs, 8);
  writeInt64(bytes, COMMON_BYTES, next);
  return bytes;
}

/** Only stored logs have `swept`. */
export type ProposedTierCommand = Exclude<TierCommand, { kind: 'swept' }>;

export function encodeTierCommand(command: ProposedTierCommand): Uint8Array {
  const { timeMs } = command;
  switch (command.kind) {
    case 'tiered': {
      const bytes = commandHeader(KIND.tiered, timeMs, 8 + EXTENT_ROW_BYTES);
      writeInt64(bytes, COMMON_BYTES, command.extent.base);
      writeExtent(bytes, COMMON_BYTES + 8, command.extent);
      return bytes;
    }
    case 'released': {
      const bytes = commandHeader(KIND.released, timeMs, 8);
      writeInt64(bytes, COMMON_BYTES, command.to);
      return bytes;
    }
    case 'removed': {
      const bytes = commandHeader(KIND.removed, timeMs, command.nonces.length * NONCE_BYTES);
      for (const [i, nonce] of command.nonces.entries()) writeNonce(bytes, COMMON_BYTES + i * NONCE_BYTES, nonce);
      return bytes;
    }
    case 'relisted':
      return Buffer.concat([commandHeader(KIND.relisted, timeMs, 0), ...encodeRelisting(command)]);
    case 'untiered':
      return commandHeader(KIND.untiered, timeMs, 0);
  }
}

export function encodeCompactionCommand(command: CompactionCommand): Uint8Array {
  const kind = command.kind === 'compact' && command.rules === 2 ? KIND.compactBySecondRules : KIND[command.kind];
  const bytes = commandHeader(kind, command.timeMs, command.kind === 'compact' ? 16 : 8);
  writeInt64(bytes, COMMON_BYTES, command.to);
  if (command.kind === 'compact') writeInt64(bytes, COMMON_BYTES + 8, command.removeTo);
  return bytes;
}

export function encodeExtensionHeader(timeMs: number): Uint8Array {
  return commandHeader(KIND.extension, timeMs, 0);
}

/** Decodes a `batches` command with one piece for the header and one per batch. Undefined for anything else. */
export function decodeBatchesInPieces(pieces: readonly Uint8Array[]): BatchesInPieces | undefined {
  const header = pieces[0];
  if (header === undefined || header[0] !== COMMAND_VERSION) return undefined;
  const noted = splitKinds(header);
  if (noted !== undefined) {
    const command = decodeBatchesInPieces(pieces.with(0, noted.rest));
    return command && { ...command, kinds: noted.kinds };
  }
  if (header[1] === DIGESTED_BATCHES_KIND && header.length === digestedHeaderBytes(pieces.length - 1)) {
    return { kind: 'batchesInPieces', ...decodeDigestedHeader(header), batches: pieces.slice(1), isResuming: false };
  }
  if (header.length !== BATCHES_HEADER_BYTES) return decodeTransactionalHeader(pieces);
  const kind = header[1];
  const count = readInt32(header, COMMON_BYTES);
  if ((kind !== KIND.batches && kind !== KIND.resuming && kind !== KIND.copied) || pieces.length !== count + 1)
    return undefined;
  const batches = pieces.slice(1);
  const command = {
    kind: 'batchesInPieces',
    timeMs: readInt64(header, 2),
    batches,
    isResuming: kind === KIND.resuming,
  } as const;
  return kind === KIND.copied ? { ...command, keepsOffsets: true } : command;
}

/** Asserts on an unknown version or kind. Views into `payload`, no copies. */
export function decodePartitionCommand(payload: Uint8Array): PartitionCommand {
  assert(payload.length >= COMMON_BYTES, 'A partition command is shorter than its header');
  if (payload[0] !== COMMAND_VERSION) violated(`A partition command has unknown version ${payload[0]}`);
  const noted = splitKinds(payload);
  if (noted !== undefined) {
    const command = decodePartitionCommand(noted.rest);
    assert(command.kind === 'batches', 'Kinds of jobs precede a command without batches');
    return { ...command, kinds: noted.kinds };
  }
  const kind = payload[1];
  const timeMs = readInt64(payload, 2);
  switch (kind) {
    case KIND.batches:
    case KIND.copied:
    case KIND.resuming: {
      assert(payload.length > BATCHES_HEADER_BYTES, 'A batches command has no batch');
      const batches = payload.subarray(BATCHES_HEADER_BYTES);
      const count = readInt32(payload, COMMON_BYTES);
      const command = {
        kind: 'batches',
        timeMs,
        count,
        batches,
        isResuming: kind === KIND.resuming || undefined,
      } as const;
      return kind === KIND.copied ? { ...command, keepsOffsets: true } : command;
    }
    case DIGESTED_BATCHES_KIND: {
      const header = decodeDigestedHeader(payload);
      const count = header.numbers.length;
      const batches = payload.subarray(digestedHeaderBytes(count));
      return { kind: 'batches', ...header, count, batches, isResuming: undefined };
    }
    case KIND.moveLogStart:
      assert(payload.length === COMMON_BYTES + 8, 'A moveLogStart command has the wrong length');
      return { kind: 'moveLogStart', timeMs, to: readInt64(payload, COMMON_BYTES) };
    case KIND.expireProducers:
      assert(payload.length === COMMON_BYTES + 16, 'An expireProducers command has the wrong length');
      return {
        kind: 'expireProducers',
        timeMs,
        beforeMs: readInt64(payload, COMMON_BYTES),
        beforeOffset: readInt64(payload, COMMON_BYTES + 8),
      };
    case KIND.evictProducers:
      assert(payload.length === COMMON_BYTES + 16, 'An evictProducers command has the wrong length');
      return {
        kind: 'evictProducers',
        timeMs,
        beforeMs: readInt64(payload, COMMON_BYTES),
        appliedIndex: readInt64(payload, COMMON_BYTES + 8),
      };
    case KIND.exported:
      assert(payload.length === COMMON_BYTES + 8, 'An exported command has the wrong length');
      return { kind: 'exported', timeMs, next: readInt64(payload, COMMON_BYTES) };
    case KIND.extension:
      return { kind: 'extension', timeMs, body: payload.subarray(COMMON_BYTES) };
    case KIND.tiered: {
      assert(payload.length === COMMON_BYTES + 8 + EXTENT_ROW_BYTES, 'A tiered command has the wrong length');
      const row = Buffer.from(payload.buffer, payload.byteOffset + COMMON_BYTES + 8, EXTENT_ROW_BYTES);
      return { kind: 'tiered', timeMs, extent: readExtent(row, 0, readInt64(payload, COMMON_BYTES)) };
    }
    case KIND.released:
      assert(payload.length === COMMON_BYTES + 8, 'A released command has the wrong length');
      return { kind: 'released', timeMs, to: readInt64(payload, COMMON_BYTES) };
    case KIND.swept:
      assert(payload.length === COMMON_BYTES + 8, 'A swept command has the wrong length');
      return { kind: 'swept', timeMs, throughIndex: readInt64(payload, COMMON_BYTES) };
    case KIND.removed: {
      const body = Buffer.from(payload.buffer, payload.byteOffset + COMMON_BYTES, payload.length - COMMON_BYTES);
      assert(body.length % NONCE_BYTES === 0, 'A removed command has the wrong length');
      const nonces = Array.from({ length: body.length / NONCE_BYTES }, (_, i) => readNonce(body, i * NONCE_BYTES));
      return { kind: 'removed', timeMs, nonces };
    }
    case KIND.relisted:
      return { kind: 'relisted', timeMs, ...decodeRelisting(payload.subarray(COMMON_BYTES)) };
    case KIND.untiered:
      assert(payload.length === COMMON_BYTES, 'An untiered command has the wrong length');
      return { kind: 'untiered', timeMs };
    case KIND.compact:
    case KIND.compactBySecondRules:
      assert(payload.length === COMMON_BYTES + 16, 'A compact command has the wrong length');
      return {
        kind: 'compact',
        timeMs,
        to: readInt64(payload, COMMON_BYTES),
        removeTo: readInt64(payload, COMMON_BYTES + 8),
        rules: kind === KIND.compact ? 1 : 2,
      };
    case KIND.compacted:
      assert(payload.length === COMMON_BYTES + 8, 'A compacted command has the wrong length');
      return { kind: 'compacted', timeMs, to: readInt64(payload, COMMON_BYTES) };
    default: {
      const change = decodeShareChange(payload);
      if (change !== undefined) return { kind: 'share', timeMs, change };
      return decodeLetterCommand(payload) ?? decodeJobCommand(payload) ?? decodeTransactionCommand(payload);
    }
  }
}
