/** Hands over all leaderships before the broker stops, so that peers need not detect its absence first. */
import type { Timers } from '../../std/environment.ts';
import type { DriverContext } from './driver-context.ts';

/** The pause before failed transfers are retried. */
const RETRY_MS = 100;

/** Resolves when this broker leads no group with another voter, after `timeoutMs`, or when the driver stops. */
export async function resignAll(
  context: DriverContext,
  timers: Timers,
  timeoutMs: number,
  isRunning: () => boolean,
): Promise<void> {
  const endMs = context.clock.monotonicMs() + timeoutMs;
  for (;;) {
    const led = [...context.replicas.values()].filter(
      (replica) => replica.role === 'leader' && replica.membership.voters.length > 1,
    );
    if (led.length === 0 || context.clock.monotonicMs() >= endMs || !isRunning()) return;
    const moved = await Promise.race([
      Promise.all(led.map((replica) => replica.transferLeadership())),
      new Promise<undefined>((resolve) => {
        timers.after(Math.max(1, endMs - context.clock.monotonicMs()), () => resolve(undefined));
      }),
    ]);
    // Every transfer failed, so an immediate retry would fail too.
    if (moved?.every((success) => !success)) {
      await new Promise<void>((resolve) => {
        timers.after(RETRY_MS, resolve);
      });
    }
  }
}
