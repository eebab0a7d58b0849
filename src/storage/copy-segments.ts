/** Completes a replica with the segment files of another. At its start, the broker drops what its checkpoint lacks. */
import { statSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { PARTITIONS_DIRECTORY } from '../broker/partition/log/log-files.ts';
import {
  BATCH_HEADER_BYTES,
  storedBaseOffset,
  storedBatchFlaw,
  storedNextOffset,
  storedSizeBytes,
} from '../broker/partition/log/stored-batch.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { counted } from '../std/counted.ts';
import { copyDurably, isBeginningOf } from './file-copy.ts';
import { moveAside, type Say } from './move-aside.ts';
import type { StoppedBroker } from './stopped-brokers.ts';

/** `source` is a copy of the other replica's folder, under its own name. */
export async function copySegments(brokers: readonly StoppedBroker[], source: string, say: Say): Promise<void> {
  const { data, folder } = await findReplica(brokers, source);
  const wanted: { name: string; exists: boolean }[] = [];
  for (const name of (await readdir(source)).filter((each) => /^\d{20}(\.\d+)?\.log$/.test(each))) {
    const [theirs, own] = [join(source, name), join(data, folder, name)];
    const ownBytes = statSync(own, { throwIfNoEntry: false })?.size;
    const isNeeded = ownBytes === undefined || ownBytes < statSync(theirs).size;
    if (ownBytes !== undefined && !(await (isNeeded ? isBeginningOf(own, theirs) : isBeginningOf(theirs, own))))
      throw new Error(`${theirs} and ${own} hold different records, so nothing was copied`);
    if (!isNeeded) continue;
    const problem = await segmentProblem(theirs);
    if (problem !== undefined) throw new Error(`${theirs} is corrupt, so nothing was copied: ${problem}`);
    wanted.push({ name, exists: ownBytes !== undefined });
  }
  for (const { name, exists } of wanted) {
    const own = join(folder, name);
    await copyDurably(join(source, name), join(data, own), () => moveAside(data, exists ? [own] : [], say));
  }
  say(`Copied ${counted(wanted.length, 'segment')} to ${join(data, folder)}`);
}

async function findReplica(
  brokers: readonly StoppedBroker[],
  source: string,
): Promise<{ data: string; folder: string }> {
  const partitionOf = (name: string): string | undefined => /^(.+-\d+)\.\d+$/.exec(name)?.[1];
  const partition = partitionOf(basename(resolve(source)));
  if (partition === undefined) throw new Error(`${source} must keep the name of the replica's folder, like orders-0.7`);
  const found: { data: string; folder: string }[] = [];
  for (const { data } of brokers.map(({ directories }) => directories)) {
    for (const name of await (await NodeDisk.at(data)).list(PARTITIONS_DIRECTORY))
      if (partitionOf(name) === partition) found.push({ data, folder: join(PARTITIONS_DIRECTORY, name) });
  }
  if (found.length === 1) return found[0]!;
  throw new Error(`${brokers[0]!.directories.data} must have one folder of ${partition}, but has ${found.length}`);
}

async function segmentProblem(path: string): Promise<string | undefined> {
  const { size } = statSync(path);
  const file = await open(path);
  const read = async (at: number, length: number): Promise<Buffer> =>
    (await file.read({ buffer: Buffer.alloc(Math.min(length, size - at)), position: at })).buffer;
  try {
    for (let at = 0, offset = Number.parseInt(basename(path), 10); at < size; ) {
      const batch = await read(
        at,
        Math.max(BATCH_HEADER_BYTES, storedSizeBytes(await read(at, BATCH_HEADER_BYTES), 0)),
      );
      const problem = storedBatchFlaw(batch, 0, batch.length);
      if (problem !== undefined) return `at byte ${at}, ${problem}`;
      if (storedBaseOffset(batch, 0) < offset) return `the batch at byte ${at} starts before offset ${offset}`;
      [at, offset] = [at + batch.length, storedNextOffset(batch, 0)];
    }
    return undefined;
  } finally {
    await file.close();
  }
}
