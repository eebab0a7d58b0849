import { constants } from 'node:fs';

/** What Windows reports for a file system that cannot flush a directory. */
const UNSUPPORTED = ['EPERM', 'EISDIR', 'EINVAL'];

/** `openAndSync` opens the directory with the given flags and fsyncs it. Windows flushes only a writable handle. */
export async function syncDirectory(
  openAndSync: (flags: number) => Promise<void>,
  platform: NodeJS.Platform = process.platform,
): Promise<void> {
  if (platform !== 'win32') return openAndSync(constants.O_RDONLY);
  await openAndSync(constants.O_RDWR).catch((error: NodeJS.ErrnoException) => {
    if (!UNSUPPORTED.includes(error.code ?? '')) throw error;
  });
}
