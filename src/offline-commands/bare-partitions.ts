/** Reads the committed records of partition files for which neither metadata nor checkpoints are left. */
import { join } from 'node:path';
import { TOPIC_CHARACTERS_MAX } from '../broker/partition/log/log-files.ts';
import { ProducerStates } from '../broker/partition/producers/producer-states.ts';
import { PartitionTransactions } from '../broker/partition/transactions/partition-transactions.ts';
import { TransactionScan } from '../broker/partition/transactions/transaction-scan.ts';
import {
  intactBatches,
  type LogFile,
  logFiles,
  type ReplicaFolder,
  replicaFolders,
} from '../broker/salvage/replica-files.ts';
import { isInternalTopic } from '../kafka-protocol/internal-topics.ts';
import type { RecordBatch } from '../kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../kafka-protocol/records.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import type { Disk } from '../std/disk.ts';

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
  /** In order, batch by batch. */
  records(): AsyncIterable<readonly LogRecord[]>;
}

/** For each partition of users' topics, the replica that reaches furthest. Includes the further brokers of a host. */
export async function barePartitions(
  directories: readonly string[],
  topics: readonly string[] | undefined,
): Promise<BarePartition[]> {
  const best = new Map<string, BarePartition>();
  const paths = [...directories];
  for (const path of paths) {
    const disk = await NodeDisk.at(path);
    const names = await disk.list('.');
    if (names.length === 0) throw new Error(`${path} is missing or empty. Name a data directory (log.dirs)`);
    paths.push(...names.filter((name) => /^broker-\d+$/.test(name)).map((name) => join(path, name)));
    const folders = (await replicaFolders(disk)).filter(
      ({ topic }) => !isInternalTopic(topic) && topics?.includes(topic) !== false,
    );
    const shortened = folders.find(({ topic }) => topic.length === TOPIC_CHARACTERS_MAX);
    if (shortened !== undefined) {
      throw new Error(
        `${join(path, shortened.directory)} has only the start of its topic's name, which other topics may share. Rename such folders to NAME-PARTITION.ID, with one shorter NAME for each topic`,
      );
    }
    // An earlier folder of the same name belongs to a deleted topic or replica.
    const newest = new Map(
      folders.sort((a, b) => a.replicaId - b.replicaId).map((each) => [`${each.topic}-${each.partition}`, each]),
    );
    for (const [name, folder] of newest) {
      const found = await examine(disk, folder, path);
      const known = best.get(name);
      if (known === undefined || (found.endOffset - known.endOffset || known.unusableBytes - found.unusableBytes) > 0)
        best.set(name, found);
    }
  }
  return [...best.values()];
}

async function examine(
  disk: Disk,
  { topic, partition, directory }: ReplicaFolder,
  root: string,
): Promise<BarePartition> {
  const files = await logFiles(disk, directory);
  const scan = new TransactionScan('committed');
  const startOffset = files[0]?.baseOffset ?? 0;
  let endOffset = startOffset;
  let unusableBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const onRead = ({ sizeBytes }: RecordBatch): void => {
    unusableBytes -= sizeBytes;
  };
  for await (const batch of batchesOnce(disk, files, onRead)) {
    scan.add(batch);
    endOffset = batch.lastOffset + 1;
  }
  const open = scan.undecided().filter(({ assumed }) => assumed === 'aborted');
  const stableOffset = open.reduce((first, { firstOffset }) => Math.min(first, firstOffset), endOffset);
  const aborted = PartitionTransactions.decode(scan.finish(), new ProducerStates()).aborted.within(0, endOffset);
  async function* records(): AsyncGenerator<readonly LogRecord[]> {
    for await (const batch of batchesOnce(disk, files)) {
      if (!batch.isControl && !aborted.has(batch.bytes, 0)) yield readRecords(batch);
    }
  }
  return {
    topic,
    partition,
    path: join(root, directory),
    startOffset,
    endOffset,
    stableOffset,
    unusableBytes,
    records,
  };
}

/** An interrupted compaction leaves files that overlap. */
async function* batchesOnce(
  disk: Disk,
  files: readonly LogFile[],
  onRead?: (batch: RecordBatch) => void,
): AsyncGenerator<RecordBatch> {
  let nextOffset = 0;
  for (const file of files) {
    for await (const batch of intactBatches(disk, file)) {
      onRead?.(batch);
      if (batch.baseOffset < nextOffset) continue;
      nextOffset = batch.lastOffset + 1;
      yield batch;
    }
  }
}
