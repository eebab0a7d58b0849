/** Completes a replica with the segment files of another. At its start, the broker drops what its checkpoint lacks. */
import { basename, dirname, join, resolve } from 'node:path';
import { KEPT_DIRECTORY, KEPT_FOLDER } from '../broker/partition/kept/kept-files.ts';
import { replicaFolders } from '../broker/partition/log/replica-directory.ts';
import { type LogFile, logFiles, openLog } from '../broker/salvage/log-file.ts';
import { intactBatches } from '../broker/salvage/replica-files.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { counted } from '../std/counted.ts';
import type { Disk } from '../std/disk.ts';
import { copyDurably } from './file-copy.ts';
import { moveAside, type Say } from './move-aside.ts';
import type { StoppedBroker } from './stopped-brokers.ts';

const PIECE_BYTES = 2 ** 20;

/** A segment file and the disk that has it. */
interface Side {
  readonly disk: Disk;
  readonly file: LogFile;
}

/** `source` is a copy of the other replica's folder, under its own name. The copied files have no holes. */
export async function copySegments(brokers: readonly StoppedBroker[], source: string, say: Say): Promise<void> {
  const { data, folder } = await findReplica(brokers, source);
  const wanted: { name: string; file: LogFile; exists: boolean }[] = [];
  const [disk, ownDisk] = [await NodeDisk.at(dirname(resolve(source))), await NodeDisk.at(data)];
  const files = await logFiles(disk, basename(resolve(source)));
  if (files.length === 0) throw new Error(`${source} is missing, or has no segment files`);
  const ownFiles = new Map((await logFiles(ownDisk, folder)).map((file) => [basename(file.path), file]));
  for (const file of files) {
    const name = basename(file.path);
    const theirs = join(source, name);
    const own = ownFiles.get(name);
    const isNeeded = own === undefined || own.sizeBytes < file.sizeBytes;
    const problem = isNeeded || file.holes !== undefined ? await segmentProblem(disk, file) : undefined;
    if (problem !== undefined && file.holes !== undefined) {
      const kept = join(dirname(resolve(source)), KEPT_FOLDER);
      throw new Error(
        `${theirs} needs the folder ${KEPT_DIRECTORY} of its broker, so nothing was copied: ${problem}. Copy that folder to ${kept}`,
      );
    }
    if (own !== undefined && !(await beginAlike({ disk, file }, { disk: ownDisk, file: own })))
      throw new Error(`${theirs} and ${join(data, folder, name)} hold different records, so nothing was copied`);
    if (problem !== undefined) throw new Error(`${theirs} is corrupt, so nothing was copied: ${problem}`);
    if (isNeeded) wanted.push({ name, file, exists: own !== undefined });
  }
  for (const { name, file, exists } of wanted) {
    const own = join(folder, name);
    await copyDurably(piecesOf({ disk, file }), join(data, own), () => moveAside(data, exists ? [own] : [], say));
  }
  say(`Copied ${counted(wanted.length, 'segment')} to ${join(data, folder)}`);
}

async function* piecesOf({ disk, file }: Side): AsyncGenerator<Uint8Array> {
  await using log = await openLog(disk, file);
  for (let at = 0; at < file.sizeBytes; at += PIECE_BYTES)
    yield await log.read(at, Math.min(PIECE_BYTES, file.sizeBytes - at));
}

/** Whether the shorter file is the beginning of the other. */
async function beginAlike(some: Side, other: Side): Promise<boolean> {
  const [part, whole] = some.file.sizeBytes < other.file.sizeBytes ? [some, other] : [other, some];
  await using log = await openLog(whole.disk, whole.file);
  let at = 0;
  for await (const piece of piecesOf(part)) {
    if (Buffer.compare(piece, await log.read(at, piece.length)) !== 0) return false;
    at += piece.length;
  }
  return true;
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
