import { type FileHandle, open } from 'node:fs/promises';
import type { Readable } from 'node:stream';

export interface Input {
  /** The size of a regular file, which can be read repeatedly. Undefined for a stream. */
  readonly bytes?: number;
  chunks(): AsyncIterable<Buffer>;
  close(): Promise<void>;
}

/** A producer waits for an acknowledgement after each chunk, so small chunks would leave it mostly idle. */
const CHUNK_BYTES = 512 * 1024;

/** Opens a file, or standard input for `-`. Error messages are user-facing. */
export async function openInput(path: string): Promise<Input> {
  if (path === '-') return streamInput(process.stdin);
  const file = await open(path).catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(code === 'ENOENT' ? `File ${path} does not exist` : `${path} cannot be read (${code})`);
  });
  const stats = await file.stat();
  if (stats.isDirectory()) {
    await file.close();
    throw new Error(`${path} is a directory, not a file`);
  }
  // Files in /proc have content, but no size.
  if (!stats.isFile() || stats.size === 0) return streamInput(file.createReadStream());
  return { bytes: stats.size, chunks: () => fileChunks(file, stats.size), close: () => file.close() };
}

/** Stops at `size`, so that each pass over a growing file reads the same bytes. */
async function* fileChunks(file: FileHandle, size: number): AsyncGenerator<Buffer> {
  for (let position = 0; position < size;) {
    const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, size - position));
    const { bytesRead } = await file.read({ buffer, position });
    if (bytesRead === 0) throw new Error('The file was truncated while it was being read');
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

function streamInput(stream: Readable): Input {
  return { chunks: () => readAhead(stream[Symbol.asyncIterator]()), close: async () => void stream.destroy() };
}

/** Joins the chunks that arrive while the caller is busy. It never waits for a second one. */
async function* readAhead(source: AsyncIterator<Buffer>): AsyncGenerator<Buffer> {
  const held: Buffer[] = [];
  let heldBytes = 0;
  let isDone = false;
  let reading: Promise<void> | undefined;
  const read = (): void => {
    if (reading !== undefined || isDone || heldBytes >= CHUNK_BYTES) return;
    reading = source.next().then(({ done = false, value }) => {
      reading = undefined;
      isDone = done;
      if (done) return;
      held.push(value);
      heldBytes += value.length;
      read();
    });
    // The loop throws the error after the chunks that precede it.
    reading.catch(() => undefined);
  };
  read();
  for (;;) {
    if (held.length === 0) await reading;
    if (held.length === 0) return;
    const chunk = Buffer.concat(held.splice(0));
    heldBytes = 0;
    read();
    yield chunk;
  }
}
