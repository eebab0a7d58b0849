/**
 * A partition's replicated compaction state. The compacted log is a function of the log and this state, so every
 * replica compacts independently and gets the same records.
 *
 *     bytes = version int8 (1; 3 under rules 2) | to int64 | removeTo int64
 *             | dropped offset int64 (-1 if none) | dropped time int64
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';

/**
 * The version of the compaction algorithm.
 *
 * 1. A batch that loses records is stored uncompressed. The log's last record is never compacted.
 * 2. Such a batch is recompressed. If the last record is removed, a control batch keeps its offset.
 */
export type CompactionRules = 1 | 2;

/** Version bytes by rules. They must differ from those of the other optional sections of a partition state. */
const VERSIONS = { 1: 1, 2: 3 } as const;

export function isCompactionVersion(version: number | undefined): boolean {
  return version === VERSIONS[1] || version === VERSIONS[2];
}

export interface CompactionState {
  /** Below this offset, only the last record of each key is kept. */
  readonly to: number;
  /** Below this offset, tombstones are removed too. */
  readonly removeTo: number;
  readonly rules: CompactionRules;
  /** Since `timeMs`, all replicas are durably compacted below `offset`. Tombstone retention counts from then. */
  readonly dropped: { readonly offset: number; readonly timeMs: number } | undefined;
}

export const NOT_COMPACTED: CompactionState = { to: 0, removeTo: 0, rules: 1, dropped: undefined };

/** Repeated and late commands change nothing. */
export function withCompaction(
  state: CompactionState,
  { to, removeTo, rules = 1 }: { to: number; removeTo: number; rules?: CompactionRules },
): CompactionState {
  const { dropped } = state;
  const removed = Math.max(state.removeTo, Math.min(removeTo, to));
  return {
    to: Math.max(state.to, to),
    removeTo: removed,
    // Rules are only stored with a state that has compacted something.
    rules: rules > state.rules && Math.max(state.to, to) > 0 ? rules : state.rules,
    dropped: dropped !== undefined && dropped.offset <= removed ? undefined : dropped,
  };
}

/** A pending `dropped` offset is not replaced until its tombstones have been removed. */
export function withDropped(state: CompactionState, offset: number, timeMs: number): CompactionState {
  const isNews = state.dropped === undefined && offset > state.removeTo && offset <= state.to && timeMs >= 0;
  return isNews ? { ...state, dropped: { offset, timeMs } } : state;
}

export function writeCompaction(writer: ByteWriter, { to, removeTo, rules, dropped }: CompactionState): void {
  writer.int8(VERSIONS[rules]);
  writer.int64(to);
  writer.int64(removeTo);
  writer.int64(dropped?.offset ?? -1);
  writer.int64(dropped?.timeMs ?? -1);
}

export function readCompaction(reader: ByteReader): CompactionState {
  const rules = reader.int8() === VERSIONS[2] ? 2 : 1;
  const to = reader.int64();
  const removeTo = reader.int64();
  const offset = reader.int64();
  const timeMs = reader.int64();
  return { to, removeTo, rules, dropped: offset === -1 ? undefined : { offset, timeMs } };
}
