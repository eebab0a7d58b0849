/**
 * The group coordinator's state on a `__consumer_offsets` partition. Its commands are entries of that partition, and
 * its state is part of the checkpoints and snapshot transfers.
 *
 * Each change is also appended as records for Kafka's tools. No state is rebuilt from them, so the log is trimmed to
 * the latest {@link KEPT_RECORDS} instead of being compacted.
 */

import type {
  ExtensionContext,
  ExtensionEffects,
  PartitionExtension,
  RestoredLogs,
} from '../../broker/partition/partition-extension.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { emptyConsumerState, wholeChange } from './consumer/consumer-state.ts';
import {
  decodeGroupCommand,
  decodeGroupSnapshot,
  encodeGroupSnapshot,
  type GroupSnapshot,
  groupSnapshotPieces,
} from './group-command.ts';
import { encodeGroupRecords, storableRecords } from './group-records.ts';
import { type GroupApplyResult, GroupState } from './group-state.ts';
import { restoredLedger } from './share/stored-ledger.ts';

const KEPT_RECORDS = 10_000;

export class ConsumerOffsetsExtension implements PartitionExtension {
  readonly state = new GroupState();

  apply(command: Uint8Array, context: ExtensionContext): ExtensionEffects {
    const { index, transaction } = context;
    const applied = this.state.apply(decodeGroupCommand(command), { index, producerId: transaction?.producerId });
    const effects = effectsOf(applied, context);
    return applied.errorCode === ErrorCode.NONE ? effects : { ...effects, isRefused: true };
  }

  endTransaction(producerId: number, isCommitted: boolean, context: ExtensionContext): ExtensionEffects {
    return effectsOf(this.state.endTransaction(producerId, isCommitted), context);
  }

  encodeState(): Uint8Array {
    return encodeGroupSnapshot(this.state.snapshot());
  }

  freezeState(): Iterable<Uint8Array> {
    return groupSnapshotPieces(this.state.snapshot());
  }

  restoreState(bytes: Uint8Array): void {
    this.state.restore(bytes.length === 0 ? [] : decodeGroupSnapshot(bytes));
  }

  restoredState(captured: Uint8Array, logs: RestoredLogs, committers: ReadonlySet<number>): Uint8Array {
    if (captured.length === 0) return captured;
    const state = new GroupState();
    state.restore(decodeGroupSnapshot(captured));
    for (const producerId of committers) state.endTransaction(producerId, true);
    return encodeGroupSnapshot(restoredGroups(state.snapshot(), logs));
  }
}

function effectsOf(
  { errorCode, records: changes }: GroupApplyResult,
  { nextOffset, logStartOffset, timeMs }: ExtensionContext,
): ExtensionEffects {
  const records = storableRecords(changes);
  if (records.length === 0) return { result: errorCode };
  const batches = [encodeGroupRecords(records, Math.max(0, timeMs))];
  const endOffset = nextOffset + records.length;
  // Trim in large steps, so that not every command moves the log start.
  if (endOffset - logStartOffset <= 2 * KEPT_RECORDS) return { result: errorCode, batches };
  return { result: errorCode, batches, moveLogStartTo: endOffset - KEPT_RECORDS };
}

/**
 * Adapts backed-up groups to a restored cluster. Members must rejoin. Retention restarts, or old offsets would expire
 * at once. Offsets are capped at the restored log end, or consumers would skip new records.
 */
export function restoredGroups(groups: readonly GroupSnapshot[], { timeMs, endOf }: RestoredLogs): GroupSnapshot[] {
  return groups.map(({ group, offsets, consumers, share, ledger }) => ({
    share: share && { ...share, members: [] },
    ledger: ledger && restoredLedger(ledger),
    consumers: consumers && wholeChange(emptyConsumerState(group.generation + 1)),
    group: {
      ...group,
      generation: group.generation + 1,
      protocol: null,
      leader: null,
      stateTimestampMs: timeMs,
      members: [],
    },
    offsets: offsets.flatMap(({ topic, partition, value }) => {
      const end = endOf(value.topicId, partition);
      if (end === undefined) return [];
      return [{ topic, partition, value: value.offset <= end ? value : { ...value, offset: end, leaderEpoch: -1 } }];
    }),
    // Their transactions are aborted.
    pending: [],
  }));
}
