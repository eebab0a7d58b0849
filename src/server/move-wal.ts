/**
 * Moves the WAL from the data directory to `wal.dir`, before it is opened. Segments are deleted only after all of them
 * are durable in `wal.dir`, so every segment is whole on one side and an interrupted move resumes. That also finishes
 * an operator's interrupted `mv`, and removes what a `cp` left behind.
 */
import { IdentityError } from '../raft/identity/identity-error.ts';
import { WAL_FOLDER, WAL_OWNER_FILE } from '../raft/identity/wal-directory.ts';
import type { Disk, DiskFile } from '../std/disk.ts';
import { isWalFile, SEGMENT_SUFFIX, UNFINISHED_SUFFIX } from '../wal/segment-files.ts';

const PIECE_BYTES = 1024 * 1024;

/** The volume of `wal.dir` cannot take the WAL. */
export class WalRoomError extends IdentityError {
  override name = 'WalRoomError';
}

export interface WalMove {
  readonly data: Disk;
  readonly wal: Disk;
  /** Called before anything is copied, with the size of the WAL. May throw. */
  beforeCopy(sizeBytes: number): Promise<void>;
  /** Writes `wal.properties`, which says from then on that `wal.dir` is complete. */
  commit(): Promise<void>;
}

/** Returns the number of segments that have left the data directory. */
export async function moveWal({ data, wal, beforeCopy, commit }: WalMove): Promise<number> {
  const names = await data.list(WAL_FOLDER);
  const segments = names.filter((name) => name.endsWith(SEGMENT_SUFFIX));
  if (segments.length === 0) return 0;
  const isCommitted = async (): Promise<boolean> => (await wal.sizeOf(WAL_OWNER_FILE)) !== undefined;
  const wasCommitted = await isCommitted();
  const missing: string[] = [];
  let sizeBytes = 0;
  for (const name of segments) {
    const state = await compare(data, wal, name);
    if (state === 'different' || (state === 'partial' && wasCommitted)) throw twoWals(name);
    if (state === 'partial') missing.push(name);
    sizeBytes += (await data.sizeOf(`${WAL_FOLDER}/${name}`)) ?? 0;
  }
  if (missing.length > 0) await beforeCopy(sizeBytes);
  // A killed broker leaves unsynced writes. If a power loss undid them, the originals would differ from their copies.
  await syncSegments(data, WAL_FOLDER);
  for (const name of missing) await copy(data, wal, name);
  // Neither cp nor mv syncs what it writes.
  await syncSegments(wal, '.');
  await commit();
  // If both are one directory, through a network mount for example, this shows it before any segment is deleted.
  await data.removeFile(`${WAL_FOLDER}/${WAL_OWNER_FILE}`);
  if (!(await isCommitted())) {
    throw new WalRoomError(
      `The WAL was not moved to wal.dir, because ${WAL_OWNER_FILE} could not be kept there. Free some space on its volume. If wal.dir is another path to the folder ${WAL_FOLDER} in log.dirs, unset it`,
    );
  }
  for (const name of names.filter(isWalFile)) {
    const path = `${WAL_FOLDER}/${name}`;
    await ((await data.sizeOf(path)) === undefined ? data.removeDirectory(path) : data.removeFile(path));
  }
  await data.syncDirectory(WAL_FOLDER);
  return segments.length;
}

export async function syncSegments(disk: Disk, folder: string): Promise<void> {
  for (const name of await disk.list(folder)) {
    const path = folder === '.' ? name : `${folder}/${name}`;
    if (name.endsWith(SEGMENT_SUFFIX)) await withFile(disk.openFile(path), (file) => file.sync());
  }
  await disk.syncDirectory(folder);
}

function twoWals(name: string): IdentityError {
  return new IdentityError(
    `Both wal.dir and the folder ${WAL_FOLDER} in log.dirs hold a WAL, and they differ in ${name}`,
    'choose-wal',
  );
}

/** `partial` means that the copy in `wal.dir` is missing, or is only the beginning of the segment. */
async function compare(data: Disk, wal: Disk, name: string): Promise<'same' | 'partial' | 'different'> {
  const copiedBytes = await wal.sizeOf(name);
  if (copiedBytes === undefined) return 'partial';
  return withFile(data.openFile(`${WAL_FOLDER}/${name}`), (source) =>
    withFile(wal.openFile(name), async (target) => {
      for (let at = 0; at < copiedBytes; at += PIECE_BYTES) {
        const length = Math.min(PIECE_BYTES, copiedBytes - at);
        if (Buffer.compare(await source.read(at, length), await target.read(at, length)) !== 0) return 'different';
      }
      return copiedBytes === (await source.size()) ? 'same' : 'partial';
    }),
  );
}

async function copy(data: Disk, wal: Disk, name: string): Promise<void> {
  const unfinished = name + UNFINISHED_SUFFIX;
  await wal.removeFile(unfinished);
  await withFile(data.openFile(`${WAL_FOLDER}/${name}`), (source) =>
    withFile(wal.openFile(unfinished, { create: true }), async (target) => {
      const sizeBytes = await source.size();
      for (let at = 0; at < sizeBytes; at += PIECE_BYTES) await target.write(at, [await source.read(at, PIECE_BYTES)]);
      await target.sync();
    }),
  );
  await wal.rename(unfinished, name);
}

async function withFile<Result>(opening: Promise<DiskFile>, use: (file: DiskFile) => Promise<Result>): Promise<Result> {
  const file = await opening;
  return use(file).finally(() => file.close());
}
