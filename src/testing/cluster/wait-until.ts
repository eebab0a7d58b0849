import { nodeTimers } from '../../node/node-time.ts';
import { sleep } from '../../std/sleep.ts';

/** Below the five seconds after which jest and vitest fail a test without saying what it waited for. */
export const WAIT_MS = 4_000;
/** For what is certain to happen, however busy the machine is. */
export const PATIENCE_MS = 60_000;
const POLL_MS_MAX = 20;

/** What is not yet as it should be, or undefined if all is well. */
export type Obstacle = string | undefined;

/** Polls until there is no obstacle. After the timeout it rejects with the last one. */
export async function waitUntil(
  check: () => Obstacle | Promise<Obstacle>,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  let obstacle: Obstacle = 'the brokers did not respond';
  let giveUp = (_: Error): void => {};
  const timeout = new Promise<never>((_, reject) => {
    giveUp = reject;
  });
  const timer = nodeTimers.after(timeoutMs, () => giveUp(new Error(`Gave up after ${timeoutMs} ms: ${obstacle}`)));
  try {
    for (let polls = 1; ; polls++) {
      signal.throwIfAborted();
      obstacle = await Promise.race([check(), timeout]);
      if (obstacle === undefined) return;
      await Promise.race([sleep(nodeTimers, Math.min(POLL_MS_MAX, Math.ceil(polls / 8))), timeout]);
    }
  } finally {
    timer.cancel();
  }
}
