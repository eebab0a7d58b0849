/**
 * Brings the WALs of stopped brokers to where their properties expect them. A WAL that lacks segments could pass for a
 * whole one, so a file in the data directory keeps the broker from starting until the move is complete.
 */
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { isSame, walPath } from '../node/disk/wal-path.ts';
import { writeProperties } from '../raft/identity/properties-file.ts';
import { META_FILE, storedIdentity } from '../raft/identity/store.ts';
import { isSegment, refuseForeignFiles, WAL_FOLDER, WAL_OWNER_FILE } from '../raft/identity/wal-directory.ts';
import { syncSegments } from '../server/move-wal.ts';
import { UNFINISHED_MOVE_FILE, unfinishedMove } from '../server/unfinished-move.ts';
import { toHex } from '../std/hex.ts';
import { sizeText } from '../std/size-text.ts';
import { decodeSegmentHeader } from '../wal/segment.ts';
import { isWalFile } from '../wal/segment-files.ts';
import { walkSegment } from '../wal/segment-walk.ts';
import { Stamps } from '../wal/stamp.ts';
import { copyDurably, isBeginningOf } from './file-copy.ts';
import { moveAside, type Say } from './move-aside.ts';
import type { StoppedBroker } from './stopped-brokers.ts';

interface FoundWal {
  readonly path: string;
  /** Its segments and other files. */
  readonly names: readonly string[];
  readonly sizeBytes: number;
  /** Grows with each flush. It is 0 if there is none. */
  readonly end: bigint;
}

/** `from` is the former wal.dir. Without it, the WALs are taken from log.dirs. All brokers are checked first. */
export async function relocateWals(
  brokers: readonly StoppedBroker[],
  from: string | undefined,
  say: Say,
): Promise<void> {
  const former = from === undefined ? undefined : walPath(from, brokers[0]!.directories.data, WAL_FOLDER);
  const moves: (() => Promise<void>)[] = [];
  for (const broker of brokers) {
    const usual = join(broker.directories.data, WAL_FOLDER);
    const source = former === undefined || former.isInDataDirectory ? usual : join(former.path, broker.folder);
    moves.push(await planMove(broker, source, say));
  }
  for (const move of moves) await move();
  for (const { id, directories } of brokers) say(`The WAL of broker ${id} is in ${directories.walFolder}`);
}

async function planMove(
  { id, directories, lock }: StoppedBroker,
  from: string,
  say: Say,
): Promise<() => Promise<void>> {
  const to = directories.walFolder;
  const data = await NodeDisk.at(directories.data);
  const store = await storedIdentity(data);
  if (store === undefined) throw new Error(`${directories.data} has no ${META_FILE}. Check log.dirs and its volume`);
  const unfinished = await unfinishedMove(data);
  if (unfinished !== undefined && !(isSame(unfinished.from, from) && isSame(unfinished.to, to))) {
    throw new Error(
      `First finish the interrupted move from ${unfinished.from} to ${unfinished.to}. If the new volume is full or has failed, free some space or mount another one at its path`,
    );
  }
  if (isSame(from, to)) {
    throw new Error(
      `The properties still keep the WAL in ${from}. Change or remove wal.dir first, and pass its former value as --from`,
    );
  }
  if (directories.wal !== undefined) refuseForeignFiles(await (await NodeDisk.at(to)).list('.'));
  const source = await findWal(from, store.storeId);
  const target = await findWal(to, store.storeId);
  if (source.names.length > 0) await lock(from, 'wal.dir');
  const retire = ({ path, names }: FoundWal): Promise<void> => moveAside(path, names, say);
  const segments = source.names.filter(isSegment);
  if (source.end === 0n && (target.end === 0n || unfinished !== undefined))
    throw new Error(`${from} holds no WAL of broker ${id}. Check --from and its volume`);
  // A kill or a cp leaves unsynced writes, and a power loss must not undo what this plan relies on.
  for (const { path, names } of [source, target])
    if (names.length > 0) await syncSegments(await NodeDisk.at(path), '.');
  if (unfinished === undefined && target.end > source.end) return () => retire(source);
  const isOutdated = unfinished === undefined && target.end < source.end;
  // An interrupted command leaves a part of one WAL on either side, so equal ends are merged.
  for (const name of isOutdated ? [] : segments.filter((each) => target.names.includes(each))) {
    if (!(await isBeginningOf(join(to, name), join(from, name))))
      throw new Error(
        `Neither of the WALs in ${from} and ${to} is newer, but they differ in ${name}. Nothing was moved`,
      );
  }
  return async () => {
    const { freeBytes } = await (await NodeDisk.open(to)).space();
    if (freeBytes + (isOutdated ? 0 : target.sizeBytes) < source.sizeBytes)
      throw new Error(`The WAL needs ${sizeText(source.sizeBytes)}, but ${to} has ${sizeText(freeBytes)} free`);
    if (isOutdated) await retire(target);
    await writeProperties(data, UNFINISHED_MOVE_FILE, new Map(Object.entries({ from, to })));
    for (const name of segments) await copyDurably(join(from, name), join(to, name));
    await (await NodeDisk.at(dirname(to))).syncDirectory('.');
    for (const name of [`${UNFINISHED_MOVE_FILE}.tmp`, UNFINISHED_MOVE_FILE]) await data.removeFile(name);
    await data.syncDirectory('.');
    await retire(source);
  };
}

/** Rejects if the directory has a segment of another data directory. */
async function findWal(path: string, storeId: string): Promise<FoundWal> {
  const names = (await (await NodeDisk.at(path)).list('.')).filter(
    (name) => isWalFile(name) || name === WAL_OWNER_FILE,
  );
  let sizeBytes = 0;
  let end = 0n;
  for (const name of names.filter(isSegment)) {
    const bytes = await readFile(join(path, name));
    sizeBytes += bytes.length;
    const header = decodeSegmentHeader(bytes);
    if (typeof header === 'string') continue;
    if (toHex(header.storeId) !== storeId) throw new Error(`${path} holds the WAL of another data directory`);
    // A truncated copy must not win against the original.
    if (bytes.length < header.sizeBytes) continue;
    const last = walkSegment(bytes, header.sequence, new Stamps(header.storeId), { followed: false }).extents.at(-1);
    // The flushes of a kept segment are in the data directory, so they are the same for both WALs.
    const isUsed = last !== undefined || header.keptId !== undefined;
    const position = isUsed ? (BigInt(header.sequence) << 32n) + BigInt(last?.end ?? 0) : 0n;
    if (position > end) end = position;
  }
  return { path, names, sizeBytes, end };
}
