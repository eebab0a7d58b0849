import type { BackupStatus } from '../../admin-api/backup.ts';
import type { Environment } from '../../std/environment.ts';

/** A partition that lags may never finish its upload. */
const BEHIND_WAIT_MS = 10_000;

/**
 * Waits for the upload of older records, and returns the last status. Requesting a recovery point meanwhile would
 * discard the objects in flight, which on a slow link are all of them.
 */
export async function untilUploaded(
  poll: () => Promise<BackupStatus>,
  clock: Pick<Environment['clock'], 'monotonicMs'>,
  endMs: number,
): Promise<BackupStatus> {
  const behindEndMs = Math.min(endMs, clock.monotonicMs() + BEHIND_WAIT_MS);
  for (;;) {
    const status = await poll();
    const isWell = status.behind.length === 0 && status.problem === undefined;
    if (status.uploading === 0 || clock.monotonicMs() >= (isWell ? endMs : behindEndMs)) return status;
  }
}
