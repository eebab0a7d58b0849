/** Completes a replica with the segment files of another. At its start, the broker drops what its checkpoint lacks. */
import { statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { intactBatches, type LogFile, logFiles, replicaFolders } from '../broker/salvage/replica-files.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { counted } from '../std/counted.ts';
import type { Disk } from '../std/disk.ts';
import { copyDurably, isBeginningOf } from './file-copy.ts';
import { moveAside, type Say } from './move-aside.ts';
import type { StoppedBroker } from './stopped-brokers.ts';

/** `source` is a copy of the other replica's folder, under its own name. */
export async function copySegments(brokers: readonly StoppedBroker[], source: string, say: Say): Promise<void> {
  const { data, folder } = await findReplica(brokers, source);
  const wanted: { name: string; exists: boolean }[] = [];
  const disk = await NodeDisk.at(source);
  const files = await logFiles(disk, '.');
  if (files.length === 0) throw new Error(`${source} is missing, or has no segment files`);
  for (const file of files) {
    const name = basename(file.path);
    const theirs = join(source, name);
    const own = join(data, folder, name);
    const ownBytes = statSync(own, { throwIfNoEntry: false })?.size;
    const isNeeded = ownBytes === undefined || ownBytes < file.sizeBytes;
    if (ownBytes !== undefined && !(await (isNeeded ? isBeginningOf(own, theirs) : isBeginningOf(theirs, own))))
      throw new Error(`${theirs} and ${own} hold different records, so nothing was copied`);
    if (!isNeeded) continue;
    const problem = await segmentProblem(disk, file);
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
  const partition = /^(.+-\d+)\.\d+$/.exec(basename(resolve(source)))?.[1];
  if (partition === undefined) throw new Error(`${source} must keep the name of the replica's folder, like orders-0.7`);
  const found: { data: string; folder: string }[] = [];
  for (const { data } of brokers.map(({ directories }) => directories)) {
    for (const each of await replicaFolders(await NodeDisk.at(data)))
      if (`${each.topic}-${each.partition}` === partition) found.push({ data, folder: each.directory });
  }
  if (found.length === 1) return found[0]!;
  throw new Error(`${brokers[0]!.directories.data} must have one folder of ${partition}, but has ${found.length}`);
}

async function segmentProblem(disk: Disk, file: LogFile): Promise<string | undefined> {
  let at = 0;
  let offset = file.baseOffset;
  for await (const batch of intactBatches(disk, file)) {
    if (batch.baseOffset < offset) return `the batch at byte ${at} starts before offset ${offset}`;
    at = at + batch.sizeBytes;
    offset = batch.lastOffset + 1;
  }
  return at < file.sizeBytes ? `no intact batch starts at byte ${at}` : undefined;
}
