import { createReadStream } from 'node:fs';
import { chmod, copyFile, open, rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { PRIVATE_FILE } from '../node/disk/private-files.ts';
import { UNFINISHED_SUFFIX } from '../wal/segment-files.ts';

/** The copy gets its name only when it is whole and synced. `beforeRename` can save a file that has that name. */
export async function copyDurably(
  from: string | AsyncIterable<Uint8Array>,
  to: string,
  beforeRename?: () => Promise<void>,
): Promise<void> {
  const unfinished = to + UNFINISHED_SUFFIX;
  await (typeof from === 'string' ? copyFile(from, unfinished) : writeFile(unfinished, from, { mode: PRIVATE_FILE }));
  await chmod(unfinished, PRIVATE_FILE);
  const file = await open(unfinished, 'r+');
  await file.sync().finally(() => file.close());
  await beforeRename?.();
  await rename(unfinished, to);
  await (await NodeDisk.at(dirname(to))).syncDirectory('.');
}

/** Whether the file `part` equals `whole`, or its beginning. */
export async function isBeginningOf(part: string, whole: string): Promise<boolean> {
  const file = await open(whole);
  try {
    for await (const piece of createReadStream(part, { highWaterMark: 2 ** 20 }) as AsyncIterable<Buffer>) {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(piece.length), 0, piece.length);
      if (!piece.equals(buffer.subarray(0, bytesRead))) return false;
    }
    return true;
  } finally {
    await file.close();
  }
}
