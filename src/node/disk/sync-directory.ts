import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncHandle } from './sync-handle.ts';

/** What Windows reports for a file system that cannot flush a directory. */
const UNSUPPORTED = ['EPERM', 'EISDIR', 'EINVAL'];

/** `openAndSync` opens the directory with the given flags and fsyncs it. Windows flushes only a writable handle. */
export async function syncDirectory(
  openAndSync: (flags: number) => Promise<void>,
  platform: NodeJS.Platform = process.platform,
): Promise<void> {
  if (platform !== 'win32') return openAndSync(constants.O_RDONLY).catch(explain);
  await openAndSync(constants.O_RDWR).catch((error: NodeJS.ErrnoException) => {
    if (!UNSUPPORTED.includes(error.code ?? '')) throw error;
  });
}

/** Fsyncs each directory from `folder` up to `top`, except those that are gone. */
export async function syncFolders(folder: string, top: string): Promise<void> {
  for (let at = folder; ; at = dirname(at)) {
    await syncDirectory(async (flags) => {
      const handle = await open(at, flags).catch(unlessGone);
      try {
        if (handle !== undefined) await syncHandle(handle);
      } finally {
        await handle?.close();
      }
    });
    if (at === top || at === dirname(at)) return;
  }
}

function unlessGone(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}

function explain(error: NodeJS.ErrnoException): never {
  if (error.code === 'EINVAL')
    error.message +=
      '. This file system cannot fsync a directory, so new files could be lost. Use a local disk, or a named volume in a container';
  throw error;
}
