/** The inside of a {@link NodeThread}: answers its calls, one after the other. */
import { getPriority, setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { assert } from '../std/assert.ts';
import { messageOf } from '../std/message-of.ts';
import type { ThreadMessage } from '../std/thread.ts';
import type { ThreadAnswer } from './node-thread.ts';
import { type PackedMessage, pack, unpack } from './packed-message.ts';

/** Below the threads that clients wait for; when those are busy, this one gets a tenth of a core. */
const NICENESS = 10;
const NICENESS_MAX = 19;

/** Buffers that an answer covers from end to end are gone afterwards. An error goes to the caller as its message. */
export function serveThread(answer: (message: ThreadMessage) => Promise<ThreadMessage>): void {
  const port = parentPort;
  assert(port !== null, 'This program runs in a thread');
  giveWay();
  port.on('message', async (message: PackedMessage) => {
    try {
      const packed = await pack(await answer(unpack(message)), true);
      port.postMessage({ kind: 'answered', message: packed.message } satisfies ThreadAnswer, packed.transfer);
    } catch (error) {
      const reason = messageOf(error);
      port.postMessage({ kind: 'failed', reason } satisfies ThreadAnswer);
    }
  });
}

function giveWay(): void {
  // Elsewhere a priority is that of the whole process.
  if (process.platform !== 'linux') return;
  try {
    setPriority(Math.min(NICENESS_MAX, getPriority() + NICENESS));
  } catch {
    // Some sandboxes forbid it. The work is done all the same.
  }
}
