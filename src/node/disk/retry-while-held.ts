import { setTimeout as sleep } from 'node:timers/promises';

const HELD = ['EPERM', 'EACCES', 'EBUSY'];
/** About five seconds in all. */
const PAUSES_MS = [10, 20, 40, 80, 160, 320, 640, 1000, 1000, 1000, 1000];

/**
 * On Windows, a file cannot be opened, renamed or removed for the moment in which a virus scanner or an indexer holds
 * it. This is not for writes or fsyncs, which must never be retried.
 */
export async function retryWhileHeld<Result>(
  operation: () => Promise<Result>,
  { platform = process.platform, pause = (ms: number): Promise<void> => sleep(ms) } = {},
): Promise<Result> {
  for (const pauseMs of platform === 'win32' ? PAUSES_MS : []) {
    try {
      return await operation();
    } catch (error) {
      if (!HELD.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
    await pause(pauseMs);
  }
  return operation();
}
