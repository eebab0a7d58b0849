import { NodeThread } from '../../node/node-thread.ts';
import type { Thread } from '../../std/thread.ts';

/** One of a broker's worker threads, which starts with its first call. */
export function workerThread(
  program: 'encoder-thread' | 'recompression-thread' | 'schema-thread',
  timeLimitMs?: number,
): Thread {
  // Beside this file, or beside the bundle that it is in, and of the same kind.
  const extension = /\.\w+$/.exec(import.meta.url)![0];
  return new NodeThread(new URL(`${program}${extension}`, import.meta.url), timeLimitMs);
}
