/** Rebuilds a partition's lost state from its records. Producer and coordinator state cannot be recovered. */

import type { UnknownOutcome } from '../../../admin-api/restore.ts';
import {
  type CompactionRules,
  NOT_COMPACTED,
  withCompaction,
} from '../../../broker/partition/compaction/compaction-state.ts';
import { EpochTable } from '../../../broker/partition/log/epoch-table.ts';
import { decodePartitionState, encodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import { NO_PARTITION } from '../../../broker/partition/restored-partition.ts';
import { type Outcome, TransactionScan } from '../../../broker/partition/transactions/transaction-scan.ts';
import { iterateBatches } from '../../../kafka-protocol/record-batch.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { entriesIn } from '../../bucket/listed-extents.ts';
import type { PointRow } from '../../bucket/point.ts';

export interface ScannedLog {
  readonly row: PointRow;
  readonly epochs: EpochTable;
  readonly transactions: TransactionScan;
  readonly compactedTo: number;
}

/** Each batch of a compacted log can have an unknown outcome, so the last range covers all further ones. */
const RANGES_MAX = 10;

export async function scanLog(folder: BackupFolder, row: PointRow, beforeGap: Outcome): Promise<ScannedLog> {
  const epochs = new EpochTable();
  const transactions = new TransactionScan(beforeGap);
  // Only compaction leaves gaps, so the log was compacted at least up to the end of the last one.
  let compactedTo = 0;
  for await (const extent of entriesIn(folder, row.extents)) {
    if (extent.list) continue;
    let nextOffset = extent.base;
    for (const batch of iterateBatches(await folder.readPlace(extent))) {
      if (batch.baseOffset > nextOffset) compactedTo = batch.baseOffset;
      nextOffset = batch.lastOffset + 1;
      epochs.didAppend(batch.leaderEpoch, batch.baseOffset);
      transactions.add(batch);
    }
    if (extent.next > nextOffset) compactedTo = extent.next;
  }
  transactions.skipTo(row.logEndOffset);
  return { row, epochs, transactions, compactedTo };
}

export function rebuiltState(
  { row, epochs, transactions, compactedTo }: ScannedLog,
  rules: CompactionRules,
): Uint8Array {
  return encodePartitionState({
    ...decodePartitionState(NO_PARTITION.state),
    logStartOffset: row.extents[0]?.base ?? row.logEndOffset,
    logEndOffset: row.logEndOffset,
    epochs: epochs.rows,
    transactions: transactions.finish(),
    compaction: withCompaction(NOT_COMPACTED, { to: compactedTo, removeTo: 0, rules }),
  });
}

export function unknownOutcomes({ row, transactions }: ScannedLog): UnknownOutcome[] {
  const undecided = transactions.undecided().filter(({ lastOffset }) => lastOffset >= row.logStartOffset);
  undecided.sort((some, other) => some.firstOffset - other.firstOffset);
  return [...Map.groupBy(undecided, ({ assumed }) => assumed)].flatMap(([restoredAs, runs]) => {
    const end = runs.reduce((last, { lastOffset }) => Math.max(last, lastOffset), 0);
    return runs.slice(0, RANGES_MAX).map(({ firstOffset, lastOffset }, at) => ({
      from: firstOffset,
      to: (at === RANGES_MAX - 1 ? end : lastOffset) + 1,
      restoredAs,
    }));
  });
}
