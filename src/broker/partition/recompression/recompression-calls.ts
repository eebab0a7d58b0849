/** Both sides of a call to the recompression thread. Batches travel as bytes, and everything else in the body. */
import type { Thread, ThreadMessage } from '../../../std/thread.ts';
import { type Recompressed, recompressBatch, validateBatch } from './recompress-batch.ts';
import type { BatchTask } from './recompression-task.ts';

/** A call ends once this much was decompressed, which bounds its time and the size of its answer. */
const WORK_BYTES_MAX = 2 * 2 ** 20;
const NO_BYTES = new Uint8Array(0);

export interface RecompressionJob {
  readonly records: Uint8Array;
  readonly task: BatchTask;
}

/** Resolves with the results of the first jobs, at least one. */
export async function askToRecompress(thread: Thread, jobs: readonly RecompressionJob[]): Promise<Recompressed[]> {
  const { body, bytes } = await thread.call({
    body: jobs.map(({ task }) => task),
    bytes: jobs.map(({ records }) => records),
  });
  return (body as Recompressed[]).map((result, at) => withBytes(result, bytes[at]!));
}

/** The worker's message handler. */
export async function answerRecompression({ body, bytes }: ThreadMessage): Promise<ThreadMessage> {
  const results: Recompressed[] = [];
  let doneBytes = 0;
  for (const [at, task] of (body as BatchTask[]).entries()) {
    const { result, workBytes } = 'codec' in task ? recompressBatch(bytes[at]!, task) : validateBatch(bytes[at]!, task);
    results.push(result);
    doneBytes += workBytes;
    if (doneBytes >= WORK_BYTES_MAX) break;
  }
  return {
    body: results.map((result) => withBytes(result, NO_BYTES)),
    bytes: results.map((result) => (result.kind === 'recompressed' ? result.bytes : NO_BYTES)),
  };
}

function withBytes(result: Recompressed, bytes: Uint8Array): Recompressed {
  return result.kind === 'recompressed' ? { ...result, bytes } : result;
}
