/** Builds the initial state of a partition that is restored from a backup. */
import { assert } from '../../std/assert.ts';
import { NOT_COMPACTED } from './compaction/compaction-state.ts';
import { encodeCatchUpPiece, PIECE_BODY_BYTES_MAX } from './copy/catch-up-codec.ts';
import { EpochTable } from './log/epoch-table.ts';
import {
  decodePartitionState,
  decodeProducers,
  encodePartitionState,
  encodeProducers,
  NOTHING_COMPACTED,
} from './partition-checkpoint.ts';
import type { PartitionExtension, RestoredLogs } from './partition-extension.ts';
import { ProducerStates } from './producers/producer-states.ts';
import { TierState } from './tier/tier-state.ts';
import { PartitionTransactions } from './transactions/partition-transactions.ts';

export interface CapturedPartition {
  /** Encoded as in a snapshot transfer. */
  readonly state: Uint8Array;
  /** Earlier records are not in the backup. */
  readonly logStartOffset: number;
}

/** Stands in for a partition that is not in the backup because it was never written to. */
export const NO_PARTITION: CapturedPartition = {
  state: encodePartitionState({
    logStartOffset: 0,
    logEndOffset: 0,
    timeMs: -1,
    epochs: [],
    producers: encodeProducers(new ProducerStates()),
    transactions: new Uint8Array(0),
    shares: new Uint8Array(0),
    segments: [],
    extension: new Uint8Array(0),
    exportedOffset: undefined,
    compaction: NOT_COMPACTED,
    compacted: NOTHING_COMPACTED,
    tier: TierState.NONE,
  }),
  logStartOffset: 0,
};

/** A snapshot transfer without records. They are copied later. */
export function* restoredPieces(
  { state, logStartOffset }: CapturedPartition,
  extension: PartitionExtension | undefined,
  logs: RestoredLogs,
): Generator<Uint8Array> {
  const restored = restoredState(state, logStartOffset, extension, logs);
  const { logEndOffset } = decodePartitionState(restored);
  yield encodeCatchUpPiece({ kind: 'begin', fromOffset: logEndOffset, stateBytes: restored.length });
  for (let at = 0; at < restored.length; at += PIECE_BODY_BYTES_MAX) {
    yield encodeCatchUpPiece({ kind: 'state', bytes: restored.subarray(at, at + PIECE_BODY_BYTES_MAX) });
  }
}

export function restoredState(
  captured: Uint8Array,
  logStartOffset: number,
  extension: PartitionExtension | undefined,
  logs: RestoredLogs,
): Uint8Array {
  const state = decodePartitionState(captured);
  const epochs = new EpochTable(state.epochs);
  epochs.moveLogStart(logStartOffset, state.logEndOffset);
  const known = decodeProducers(state.producers);
  const transactions = PartitionTransactions.decode(state.transactions, known);
  const { committers, abortedFrom } = transactions.endOpen(state.logEndOffset, logs.committed);
  assert(transactions.firstOpenOffset >= state.logEndOffset, 'No transaction stays open in a restored partition');
  const producers = logs.forgetsProducers ? new ProducerStates() : known;
  return encodePartitionState({
    ...state,
    logStartOffset,
    segments: [],
    epochs: epochs.rows,
    // Anything without its own timestamp ages from the time of the restore.
    timeMs: Math.max(state.timeMs, logs.timeMs),
    producers: encodeProducers(producers),
    transactions: transactions.encode(producers),
    extension: extension?.restoredState(state.extension, logs, committers) ?? state.extension,
    // The source cluster's tables and tiered objects do not belong to this one. The backup supplies the records.
    exportedOffset: undefined,
    tier: TierState.NONE,
    restoredEnd: logs.storesEnd && extension === undefined ? { offset: state.logEndOffset, abortedFrom } : undefined,
    // The backup may hold superseded values, so tombstones must stay until all replicas have compacted again.
    compaction: { ...state.compaction, removeTo: 0, dropped: undefined },
  });
}
