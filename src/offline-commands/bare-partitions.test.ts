import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { writeInt64 } from '../broker/partition/log/stored-batch.ts';
import { controlBatch } from '../broker/partition/transactions/control-batch.ts';
import { DELETIONS_FILE, encodeDeletions } from '../broker/salvage/deletions-file.ts';
import { encodeRecordBatch } from '../kafka-protocol/records.ts';
import { barePartitions } from './bare-partitions.ts';

const [OLD, NEW] = ['AAECAwQFBgcICQoLDA0ODw', 'BAECAwQFBgcICQoLDA0ODw'];
const pair = (baseOffset: number, leaderEpoch = 1): Uint8Array =>
  encodeRecordBatch([{ timestamp: 1 }, { timestamp: 1 }], { baseOffset, leaderEpoch });

/** `files` has the batches of each segment by its base offset, which a generation may follow. */
function directory(
  files: Record<string, Uint8Array[]>,
  { topicId = NEW, offset = 0, deletedTopicIds = [] as string[] } = {},
): string {
  const path = mkdtempSync(join(tmpdir(), 'flotilla-bare-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const folder = join(path, 'topics', 'orders-0.7');
  mkdirSync(folder, { recursive: true });
  for (const [name, batches] of Object.entries(files))
    writeFileSync(join(folder, `${'0'.repeat(19)}${name}.log`), Buffer.concat(batches));
  const logStarts = [{ replicaId: 7, topicId, partition: 0, offset, term: 1 }];
  writeFileSync(join(path, DELETIONS_FILE), encodeDeletions({ logStarts, deletedTopicIds }));
  return path;
}

async function offsetsIn(directories: readonly string[], includeDeleted = false): Promise<number[]> {
  const { partitions } = await barePartitions(directories, { includeDeleted });
  const offsets: number[] = [];
  for await (const records of partitions[0]!.records()) offsets.push(...records.map(({ offset }) => offset));
  return offsets;
}

it('applies the log start of a shorter replica, even inside a batch', async () => {
  const directories = [directory({ 0: [pair(0), pair(2)] }), directory({}, { offset: 3 })];
  expect(await offsetsIn(directories)).toEqual([3]);
  expect(await offsetsIn(directories, true)).toEqual([0, 1, 2, 3]);
});

it('keeps the records that reuse deleted offsets after a recovery', async () => {
  expect(await offsetsIn([directory({ 0: [pair(0), pair(2, 65_536)] }, { offset: 4 })])).toEqual([2, 3]);
});

it('takes neither records nor the log start from a deleted topic of the same name', async () => {
  const stale = directory({ 0: [pair(0), pair(2)] }, { topicId: OLD, offset: 1 });
  expect(await offsetsIn([stale, directory({ 0: [pair(0)] }, { deletedTopicIds: [OLD] })])).toEqual([0, 1]);
});

it('says that the log start is unknown if its file is corrupt', async () => {
  const path = directory({ 0: [pair(0)] }, { offset: 1 });
  writeFileSync(join(path, DELETIONS_FILE), 'corrupt');
  expect((await barePartitions([path], {})).partitions).toMatchObject([{ startOffset: 0, mayHaveDeleted: true }]);
});

const PRODUCER = { producerId: 7, producerEpoch: 0 };
const WRITE = encodeRecordBatch([{ timestamp: 1 }], { ...PRODUCER, baseSequence: 0, isTransactional: true });

function marker(isCommitted: boolean): Uint8Array {
  const batch = controlBatch({ ...PRODUCER, number: 1, isCommitted, coordinatorTerm: 1 }, 1);
  writeInt64(batch, 0, 1);
  return batch;
}

it.each([
  ['was compacted away', { '0.1': [WRITE], 2: [pair(2)] }, [0, 2, 3]],
  ['was compacted away before a snapshot transfer', { 0: [WRITE], 1: [pair(2)] }, [0, 2, 3]],
  ['is corrupt', { '0.1': [WRITE, marker(false).fill(1, 30)], 2: [pair(2)] }, [2, 3]],
  ['is in a missing file', { 0: [WRITE], 2: [pair(2)] }, [2, 3]],
  ['aborts it in a replaced file', { 0: [WRITE], '0.1': [pair(2)], 1: [marker(false), pair(2)] }, [2, 3]],
  ['commits it in a replaced file', { 0: [WRITE], '0.1': [WRITE, pair(2)], 1: [marker(true), pair(2)] }, [0, 2, 3]],
  ['was in a replaced file that is gone', { 0: [WRITE], '0.1': [pair(2)] }, [2, 3]],
])('decides about a transaction whose marker %s', async (_, files, expected) => {
  expect(await offsetsIn([directory(files)])).toEqual(expected);
});
