import { NodeThread } from '../../node/node-thread.ts';
import { startWorker } from '../../node/start-worker.ts';
import type { Thread } from '../../std/thread.ts';

export const THREAD_PROGRAMS = ['encoder-thread', 'recompression-thread', 'schema-thread'] as const;

/** One of a broker's worker threads, which starts with its first call. */
export function workerThread(program: (typeof THREAD_PROGRAMS)[number], timeLimitMs?: number): Thread {
  // Beside this file, or beside the bundle that it is in, and of the same kind.
  const extension = /\.\w+$/.exec(import.meta.url)![0];
  return new NodeThread(() => startWorker(new URL(`${program}${extension}`, import.meta.url)), timeLimitMs);
}
