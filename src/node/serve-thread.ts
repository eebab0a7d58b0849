/** The worker side of a {@link NodeThread}. */
import { getPriority, setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { assert } from '../std/assert.ts';
import { messageOf } from '../std/message-of.ts';
import type { ThreadMessage } from '../std/thread.ts';
import type { ThreadAnswer } from './node-thread.ts';
import { type PackedMessage, pack, unpack } from './packed-message.ts';
import { ownThreadPath } from './thread-cpu.ts';

/** Lower priority than the threads that serve clients. Against a busy one, this gets a tenth of a core. */
const NICENESS = 10;
const NICENESS_MAX = 19;

/**
 * Whole buffers in a result are transferred, and so detached. Only an error's message reaches the caller. A thread that
 * `givesWay` runs with a low priority.
 */
export function serveThread(
  answer: (message: ThreadMessage) => Promise<ThreadMessage>,
  { givesWay = true } = {},
): void {
  const port = parentPort;
  assert(port !== null, 'This program must run in a worker thread');
  if (givesWay) giveWay();
  port.postMessage({ kind: 'started', threadPath: ownThreadPath() } satisfies ThreadAnswer);
  port.on('message', async (message: PackedMessage) => {
    try {
      const packed = await pack(await answer(unpack(message)), true);
      port.postMessage({ kind: 'answered', message: packed.message } satisfies ThreadAnswer, [...packed.transfer]);
    } catch (error) {
      const reason = messageOf(error);
      port.postMessage({ kind: 'failed', reason } satisfies ThreadAnswer);
    }
  });
}

function giveWay(): void {
  // On other systems, the priority applies to the whole process.
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.min(NICENESS_MAX, getPriority() + NICENESS));
  } catch {
    // Some sandboxes forbid it, which is harmless.
  }
}
