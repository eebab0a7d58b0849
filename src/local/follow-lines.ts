import { type FileHandle, open } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 100;
const CHUNK_BYTES = 64 * 1024;
const LINE_FEED = 10;

/** Like `tail -F`: the last `count` lines, then new ones. A replaced or truncated file is read from its start. */
export async function* followLines(path: string, count: number, signal: AbortSignal): AsyncGenerator<string> {
  let inode: number | undefined;
  let position = 0;
  let rest: Buffer = Buffer.alloc(0);
  while (!signal.aborted) {
    const chunk = await readIfPresent(path, async (file) => {
      const { ino, size } = await file.stat();
      if (ino !== inode || size < position) {
        position = inode === undefined ? await startOfLast(file, size, count) : 0;
        rest = Buffer.alloc(0);
        inode = ino;
      }
      return read(file, position, CHUNK_BYTES);
    });
    position += chunk.length;
    rest = Buffer.concat([rest, chunk]);
    const end = rest.lastIndexOf(LINE_FEED);
    if (end >= 0) yield* rest.toString('utf8', 0, end).split(/\r?\n/);
    rest = rest.subarray(end + 1);
    if (chunk.length === 0) await sleep(POLL_MS);
  }
}

async function readIfPresent(path: string, action: (file: FileHandle) => Promise<Buffer>): Promise<Buffer> {
  const file = await open(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
  return file ? action(file).finally(() => file.close()) : Buffer.alloc(0);
}

async function startOfLast(file: FileHandle, size: number, count: number): Promise<number> {
  for (let end = size; end > 0; end -= CHUNK_BYTES) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const chunk = await read(file, start, end - start);
    for (let at = chunk.length - 1; at >= 0; at--) if (chunk[at] === LINE_FEED && count-- === 0) return start + at + 1;
  }
  return 0;
}

async function read(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}
