/** Smaller delays are the imprecision of Node's timers, and do not count as latency. */
const TIMER_GRAIN_MS = 2;

/**
 * Calls `send` `perSecond` times a second, regardless of earlier calls. Latency counts from `dueMs`, which is the
 * scheduled time if this process was delayed. That avoids coordinated omission.
 *
 * It sleeps between calls, because spinning would take a core from the brokers. So calls arrive on timer ticks, about a
 * millisecond apart and sometimes several at once.
 */
export function openLoop(
  { perSecond, total }: { readonly perSecond: number; readonly total: number },
  send: (index: number, dueMs: number) => void,
): Promise<void> {
  const intervalMs = 1000 / perSecond;
  const startMs = performance.now();
  let sent = 0;
  return new Promise((resolve) => {
    const sendDue = (): void => {
      const nowMs = performance.now();
      const dueCount = Math.min(total, Math.floor((nowMs - startMs) / intervalMs) + 1);
      for (; sent < dueCount; sent++) {
        const plannedMs = startMs + sent * intervalMs;
        send(sent, nowMs - plannedMs > TIMER_GRAIN_MS ? plannedMs : nowMs);
      }
      if (sent === total) resolve();
      else setTimeout(sendDue, Math.max(0, startMs + sent * intervalMs - performance.now()));
    };
    sendDue();
  });
}
