/**
 * How far a partition is compacted, as all its replicas know it. What that makes of the log is a function of the log and of these numbers, so that every replica does the work by itself and comes to the same records.
 *
 *     bytes = version int8 (1; 3 under the second rules) | to int64 | removeTo int64 | dropped int64, -1 if there is nothing | its time int64
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';

/**
 * What compaction makes of batches.
 *
 * 1. A batch that loses records is stored uncompressed. The last record of the log is left alone.
 * 2. Such a batch is compressed again. The last record counts, too: if it goes, a control batch keeps its offset.
 */
export type CompactionRules = 1 | 2;

/** By rules. Whatever else can follow in a state begins with another number. */
const VERSIONS = { 1: 1, 2: 3 } as const;

export function isCompactionVersion(version: number | undefined): boolean {
  return version === VERSIONS[1] || version === VERSIONS[2];
}

export interface CompactionState {
  /** Below, a record goes when a later one below has its key. */
  readonly to: number;
  /** Below, records without a value go, too. */
  readonly removeTo: number;
  readonly rules: CompactionRules;
  /** All replicas have dropped for good what goes below this offset, and since when: records without a value are needed for some time after that. */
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

/** The first offset that waits for its time stays until it is used. */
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
  const [to, removeTo, offset, timeMs] = [reader.int64(), reader.int64(), reader.int64(), reader.int64()];
  return { to, removeTo, rules, dropped: offset === -1 ? undefined : { offset, timeMs } };
}
