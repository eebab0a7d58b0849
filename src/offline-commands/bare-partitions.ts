/** Reads the committed records of partition files for which neither metadata nor checkpoints are left. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { KEPT_FOLDER } from '../broker/partition/kept/kept-files.ts';
import type { LogStart } from '../broker/partition/log-start.ts';
import { ProducerStates } from '../broker/partition/producers/producer-states.ts';
import { PartitionTransactions } from '../broker/partition/transactions/partition-transactions.ts';
import { TransactionScan } from '../broker/partition/transactions/transaction-scan.ts';
import { logFiles } from '../broker/salvage/log-file.ts';
import type { RecordBatch } from '../kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../kafka-protocol/records.ts';
import { bareBatches } from './bare-batches.ts';
import { type BareFolder, bareFolders } from './bare-folders.ts';

export interface BarePartition {
  readonly topic: string;
  readonly partition: number;
  readonly path: string;
  readonly startOffset: number;
  readonly endOffset: number;
  /** The start of the first transaction that is left out because it has no marker, or else the end offset. */
  readonly stableOffset: number;
  /** Bytes from a torn or corrupt batch to the end of its file. */
  readonly unusableBytes: number;
  /** Whether deleted records may be among the records, because they were asked for or the log start is unknown. */
  readonly mayHaveDeleted: boolean;
  /** In order, batch by batch. */
  records(): AsyncIterable<readonly LogRecord[]>;
}

export interface BarePartitions {
  /** For each partition, the replica that reaches furthest. */
  readonly partitions: BarePartition[];
  /** The deleted topics whose files are left out. A later topic may have the same name. */
  readonly deletedTopics: readonly string[];
}

export async function barePartitions(
  directories: readonly string[],
  { topic, includeDeleted = false }: { readonly topic?: readonly string[]; readonly includeDeleted?: boolean },
): Promise<BarePartitions> {
  const best = new Map<string, BarePartition>();
  const deletedTopics = new Set<string>();
  for (const folder of await bareFolders(directories, topic)) {
    if (folder.isTopicDeleted && !includeDeleted) {
      deletedTopics.add(folder.topic);
      continue;
    }
    const name = `${folder.topic}-${folder.partition}`;
    const found = await examine(includeDeleted ? { ...folder, logStarts: [] } : folder);
    const known = best.get(name);
    if (known === undefined || compare(found, known) > 0) best.set(name, found);
  }
  return { partitions: [...best.values()], deletedTopics: [...deletedTopics].sort() };
}

function compare(some: BarePartition, other: BarePartition): number {
  return (
    some.endOffset - other.endOffset ||
    other.unusableBytes - some.unusableBytes ||
    some.stableOffset - other.stableOffset ||
    Number(other.mayHaveDeleted) - Number(some.mayHaveDeleted)
  );
}

async function examine({ disk, topic, partition, directory, path, logStarts }: BareFolder): Promise<BarePartition> {
  const files = await logFiles(disk, directory);
  const scan = new TransactionScan('committed');
  let startOffset = files[0]?.baseOffset ?? 0;
  let endOffset = startOffset;
  let unusableBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const onRead = ({ sizeBytes }: RecordBatch): void => {
    unusableBytes -= sizeBytes;
  };
  for await (const batch of bareBatches(disk, files, { onRead, onHole: () => scan.didLoseBatches() })) {
    scan.add(batch);
    endOffset = batch.lastOffset + 1;
    startOffset = Math.max(startOffset, Math.min(endOffset, deletedTo(logStarts, batch)));
  }
  const kept = join(path, '..', KEPT_FOLDER);
  if (unusableBytes > 0 && files.some(({ holes }) => holes !== undefined) && !existsSync(kept))
    throw new Error(
      `${path} has records in ${kept}, which is missing. Bring that folder, or create it empty if it is lost`,
    );
  const open = scan.undecided().filter(({ assumed }) => assumed === 'aborted');
  const stableOffset = open.reduce((first, { firstOffset }) => Math.min(first, firstOffset), endOffset);
  const aborted = PartitionTransactions.decode(scan.finish(), new ProducerStates()).aborted.recentWithin(0, endOffset);
  async function* records(): AsyncGenerator<readonly LogRecord[]> {
    for await (const batch of bareBatches(disk, files)) {
      if (batch.lastOffset < startOffset || batch.isControl || aborted.has(batch.bytes, 0)) continue;
      yield readRecords(batch).filter(({ offset }) => offset >= startOffset);
    }
  }
  return {
    topic,
    partition,
    path,
    startOffset,
    endOffset,
    stableOffset,
    unusableBytes,
    mayHaveDeleted: logStarts.length === 0,
    records,
  };
}

function deletedTo(logStarts: readonly LogStart[], { leaderEpoch }: RecordBatch): number {
  return logStarts.reduce((to, { offset, term }) => (leaderEpoch <= term ? Math.max(to, offset) : to), 0);
}
