/**
 * Format of a partition checkpoint, the payload of the WAL's checkpoint frame.
 *
 *     payload = version int8 (0) | replicaId int64 | index int64 | term int64 | where int8 | state
 *     where 0: state bytes follow · where 1: name length int16, name, length int32, CRC-32C uint32 of the state file
 *     state = log start int64 | log end int64 | timeMs int64 | epochs | producers | segments | extension state
 *
 * Optional sections follow in this order, each from the given feature level on:
 *
 *     3  exported offset int64; -1 if there is none but another section follows
 *     6  compaction/compaction-state.ts | this replica's to int64, removeTo int64
 *        | count int32 × (segment number int32, generation int32, gapsTo int64)
 *     8  version int8 (2) | length int32 | transactions/partition-transactions.ts
 *    15  version int8 (4) | length int32 | shares/partition-shares.ts
 *    17  version int8 (6) | expired offset int64
 *    17  version int8 (7) | length int32 | jobs/partition-jobs.ts
 *    18  version int8 (8) | end of the restored records int64 | first offset that the restore aborted int64
 *    18  version int8 (9) | count int32 × (segment number int32, rows int32, first kept id int64, last kept id int64)
 *     5  tier/tier-state.ts
 *
 * An idle partition's state takes a few hundred bytes and is inline. A large state is a file next to the segments.
 */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { assert } from '../../std/assert.ts';
import { crc32c } from '../../std/crc32c.ts';
import {
  type CompactionState,
  isCompactionVersion,
  NOT_COMPACTED,
  readCompaction,
  writeCompaction,
} from './compaction/compaction-state.ts';
import type { EpochStart } from './log/epoch-table.ts';
import type { SegmentDescription } from './log/log-segment.ts';
import { ProducerStates } from './producers/producer-states.ts';
import { TierState } from './tier/tier-state.ts';

const VERSION = 0;
const NOT_EXPORTED = -1;
/** These must differ from the version bytes of the other optional sections. */
const TRANSACTIONS_VERSION = 2;
const SHARES_VERSION = 4;
const EXPIRED_VERSION = 6;
const JOBS_VERSION = 7;
const RESTORED_VERSION = 8;
const HOLES_VERSION = 9;
const NO_BYTES = new Uint8Array(0);
/** The largest state stored inside a WAL frame. */
const INLINE_BYTES_MAX = 2048;

/** Everything about a partition except its record batches. */
export interface PartitionState {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** Largest command time applied, -1 if none. */
  readonly timeMs: number;
  readonly epochs: readonly EpochStart[];
  /** Encoded, see {@link encodeProducers}. */
  readonly producers: Uint8Array;
  /** Encoded. Empty if the partition never had a transaction. */
  readonly transactions: Uint8Array;
  /** Encoded. Empty if no share group reads the partition. */
  readonly shares: Uint8Array;
  /** Encoded, in pieces. Undefined without job ids and schedules. */
  readonly jobs?: readonly Uint8Array[] | undefined;
  readonly segments: readonly SegmentDescription[];
  readonly extension: Uint8Array;
  /** Records below this offset are exported to Iceberg. Undefined if none ever was. */
  readonly exportedOffset: number | undefined;
  readonly compaction: CompactionState;
  /** This replica's progress toward `compaction`. */
  readonly compacted: CompactedLog;
  readonly tier: TierState;
  /** This replica has dropped the records below this offset before it has applied the entry that frees them. */
  readonly expiredTo?: number | undefined;
  /** Only after a restore from a recovery point of feature level 18 or later. */
  readonly restoredEnd?: RestoredEnd | undefined;
}

/** Where the restored records end. Retention and compaction can remove the log's own traces of that. */
export interface RestoredEnd {
  readonly offset: number;
  /** The first offset of the transactions that the restore aborted. It is `offset` if there were none. */
  readonly abortedFrom: number;
}

export interface CompactedLog {
  readonly to: number;
  readonly removeTo: number;
}

export const NOTHING_COMPACTED: CompactedLog = { to: 0, removeTo: 0 };

export interface StateFileReference {
  readonly name: string;
  readonly sizeBytes: number;
  readonly checksum: number;
}

export interface PartitionCheckpoint {
  readonly replicaId: number;
  readonly index: number;
  readonly term: number;
  readonly state:
    | { readonly kind: 'inline'; readonly bytes: Uint8Array }
    | ({ readonly kind: 'file' } & StateFileReference);
}

/**
 * Names a state file for the caller to write, or returns undefined if the state fits inline. Checkpoints at the same
 * index get numbered names, because an earlier file may still be needed after a crash, or be about to be removed.
 */
export function stateFileFor(
  state: Uint8Array,
  index: number,
  lastName: string | undefined,
): StateFileReference | undefined {
  if (state.length <= INLINE_BYTES_MAX) return undefined;
  const last = /^(\d+)(?:-(\d+))?/.exec(lastName ?? '');
  const name = last?.[1] === `${index}` ? `${index}-${Number(last[2] ?? 0) + 1}.state` : `${index}.state`;
  return { name, sizeBytes: state.length, checksum: crc32c(state) };
}

export function encodePartitionCheckpoint(checkpoint: PartitionCheckpoint): Uint8Array {
  const writer = new ByteWriter();
  writer.int8(VERSION);
  writer.int64(checkpoint.replicaId);
  writer.int64(checkpoint.index);
  writer.int64(checkpoint.term);
  const { state } = checkpoint;
  if (state.kind === 'inline') {
    writer.int8(0);
    writer.raw(state.bytes);
  } else {
    writer.int8(1);
    writer.string(state.name);
    writer.int32(state.sizeBytes);
    writer.uint32(state.checksum);
  }
  return Buffer.concat(writer.finish());
}

export function decodePartitionCheckpoint(payload: Uint8Array): PartitionCheckpoint {
  const reader = new ByteReader(payload);
  const version = reader.int8();
  assert(version === VERSION, `A partition checkpoint has unknown version ${version}`);
  const common = { replicaId: reader.int64(), index: reader.int64(), term: reader.int64() };
  if (reader.int8() === 0) return { ...common, state: { kind: 'inline', bytes: reader.view(reader.remaining) } };
  const name = reader.utf8(reader.int16());
  return { ...common, state: { kind: 'file', name, sizeBytes: reader.int32(), checksum: reader.uint32() } };
}

export function encodeProducers(producers: ProducerStates): Uint8Array {
  const writer = new ByteWriter();
  producers.encode(writer);
  return Buffer.concat(writer.finish());
}

export function decodeProducers(bytes: Uint8Array): ProducerStates {
  const reader = new ByteReader(bytes);
  const producers = ProducerStates.decode(reader, bytes);
  assert(reader.remaining === 0, 'Producer states have trailing bytes');
  return producers;
}

export function encodePartitionState(state: PartitionState): Uint8Array {
  const writer = new ByteWriter();
  writer.int64(state.logStartOffset);
  writer.int64(state.logEndOffset);
  writer.int64(state.timeMs);
  writer.int32(state.epochs.length);
  for (const { epoch, startOffset } of state.epochs) {
    writer.int32(epoch);
    writer.int64(startOffset);
  }
  writer.int32(state.producers.length);
  writer.raw(state.producers);
  writer.int32(state.segments.length);
  for (const segment of state.segments) writeSegmentRow(writer, segment);
  writer.int32(state.extension.length);
  writer.raw(state.extension);
  const { exportedOffset, compaction, transactions, shares, jobs, tier, expiredTo, restoredEnd } = state;
  const isCompacted = compaction.to > 0;
  const hasSections = transactions.length > 0 || shares.length > 0 || jobs !== undefined || restoredEnd !== undefined;
  const hasHoles = state.segments.some(({ holes }) => holes !== undefined);
  const hasMore = isCompacted || hasSections || hasHoles || !tier.isNone || expiredTo !== undefined;
  if (exportedOffset !== undefined || hasMore) writer.int64(exportedOffset ?? NOT_EXPORTED);
  if (isCompacted) writeCompacted(writer, state);
  writeSection(writer, TRANSACTIONS_VERSION, [transactions]);
  writeSection(writer, SHARES_VERSION, [shares]);
  if (expiredTo !== undefined) {
    writer.int8(EXPIRED_VERSION);
    writer.int64(expiredTo);
  }
  writeSection(writer, JOBS_VERSION, jobs ?? []);
  if (restoredEnd !== undefined) {
    writer.int8(RESTORED_VERSION);
    writer.int64(restoredEnd.offset);
    writer.int64(restoredEnd.abortedFrom);
  }
  if (hasHoles) writeHoles(writer, state.segments);
  if (!tier.isNone) writer.raw(tier.encode());
  return Buffer.concat(writer.finish());
}

export function decodePartitionState(bytes: Uint8Array): PartitionState {
  const reader = new ByteReader(bytes);
  const logStartOffset = reader.int64();
  const logEndOffset = reader.int64();
  const timeMs = reader.int64();
  const epochs: EpochStart[] = [];
  for (let left = reader.int32(); left > 0; left--) {
    epochs.push({ epoch: reader.int32(), startOffset: reader.int64() });
  }
  const producers = reader.view(reader.int32());
  const segments = Array.from({ length: reader.int32() }, () => readSegmentRow(reader));
  const extension = reader.view(reader.int32());
  const exported = reader.remaining > 0 ? reader.int64() : NOT_EXPORTED;
  const exportedOffset = exported === NOT_EXPORTED ? undefined : exported;
  const nextVersion = (): number | undefined => bytes[bytes.length - reader.remaining];
  const isCompacted = isCompactionVersion(nextVersion());
  const { compaction, compacted } = isCompacted ? readCompacted(reader, segments) : NEVER_COMPACTED;
  const transactions = nextVersion() === TRANSACTIONS_VERSION ? readSection(reader) : NO_BYTES;
  const shares = nextVersion() === SHARES_VERSION ? readSection(reader) : NO_BYTES;
  const expired = nextVersion() === EXPIRED_VERSION ? readExpired(reader) : {};
  const jobs = nextVersion() === JOBS_VERSION ? { jobs: [readSection(reader)] } : {};
  const restored = nextVersion() === RESTORED_VERSION ? readRestored(reader) : {};
  if (nextVersion() === HOLES_VERSION) readHoles(reader, segments);
  const tier = reader.remaining > 0 ? TierState.decode(reader.view(reader.remaining)) : TierState.NONE;
  return {
    logStartOffset,
    logEndOffset,
    timeMs,
    epochs,
    producers,
    transactions,
    shares,
    segments,
    extension,
    exportedOffset,
    compaction,
    compacted,
    tier,
    ...expired,
    ...jobs,
    ...restored,
  };
}

const NEVER_COMPACTED = { compaction: NOT_COMPACTED, compacted: NOTHING_COMPACTED };

export function writeSegmentRow(writer: ByteWriter, segment: SegmentDescription): void {
  writer.int64(segment.baseOffset);
  writer.int64(segment.nextOffset);
  writer.uint32(segment.sizeBytes);
  writer.int32(segment.offsetIndexCount);
  writer.int32(segment.timeIndexCount);
  writer.int64(segment.maxTimestampMs);
  writer.int64(segment.maxTimestampOffset);
  writer.int64(segment.createdTimeMs);
}

export function readSegmentRow(reader: ByteReader): SegmentDescription {
  return {
    baseOffset: reader.int64(),
    nextOffset: reader.int64(),
    sizeBytes: reader.uint32(),
    offsetIndexCount: reader.int32(),
    timeIndexCount: reader.int32(),
    maxTimestampMs: reader.int64(),
    maxTimestampOffset: reader.int64(),
    createdTimeMs: reader.int64(),
  };
}

function readExpired(reader: ByteReader): Pick<PartitionState, 'expiredTo'> {
  reader.int8();
  return { expiredTo: reader.int64() };
}

function readRestored(reader: ByteReader): Pick<PartitionState, 'restoredEnd'> {
  reader.int8();
  return { restoredEnd: { offset: reader.int64(), abortedFrom: reader.int64() } };
}

function writeHoles(writer: ByteWriter, segments: readonly SegmentDescription[]): void {
  const maps = segments.flatMap(({ holes }, number) => (holes === undefined ? [] : { ...holes, number }));
  writer.int8(HOLES_VERSION);
  writer.int32(maps.length);
  for (const { number, rows, firstId, lastId } of maps) {
    writer.int32(number);
    writer.int32(rows);
    writer.int64(firstId);
    writer.int64(lastId);
  }
}

/** Sets `holes` in `segments`. */
function readHoles(reader: ByteReader, segments: SegmentDescription[]): void {
  reader.int8();
  for (let left = reader.int32(); left > 0; left--) {
    const number = reader.int32();
    const segment = segments[number];
    assert(segment !== undefined, `A partition state has no segment ${number}`);
    segments[number] = { ...segment, holes: { rows: reader.int32(), firstId: reader.int64(), lastId: reader.int64() } };
  }
}

function writeSection(writer: ByteWriter, version: number, pieces: readonly Uint8Array[]): void {
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  if (length === 0) return;
  writer.int8(version);
  writer.int32(length);
  for (const piece of pieces) writer.raw(piece);
}

function readSection(reader: ByteReader): Uint8Array {
  reader.int8();
  return reader.view(reader.int32());
}

function writeCompacted(
  writer: ByteWriter,
  { compaction, compacted, segments }: Pick<PartitionState, 'compaction' | 'compacted' | 'segments'>,
): void {
  writeCompaction(writer, compaction);
  writer.int64(compacted.to);
  writer.int64(compacted.removeTo);
  const changed = [...segments.entries()].filter(([, { gapsTo = 0 }]) => gapsTo > 0);
  writer.int32(changed.length);
  for (const [number, { generation = 0, gapsTo = 0 }] of changed) {
    writer.int32(number);
    writer.int32(generation);
    writer.int64(gapsTo);
  }
}

/** Also sets `generation` and `gapsTo` in `segments`. */
function readCompacted(
  reader: ByteReader,
  segments: SegmentDescription[],
): Pick<PartitionState, 'compaction' | 'compacted'> {
  const compaction = readCompaction(reader);
  const compacted = { to: reader.int64(), removeTo: reader.int64() };
  for (let left = reader.int32(); left > 0; left--) {
    const number = reader.int32();
    const segment = segments[number];
    assert(segment !== undefined, `A partition state has no segment ${number}`);
    segments[number] = { ...segment, generation: reader.int32(), gapsTo: reader.int64() };
  }
  return { compaction, compacted };
}
