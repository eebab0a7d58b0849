import { sleep } from '../../std/sleep.ts';
import type { KafkaClient } from '../kafka-client.ts';

/** A source that is the same after this time counts as stopped. */
const QUIET_MS = 1500;
const RETRY_MS = 250;

export interface Patience {
  readonly waitMs: number;
  onWaiting(reason: string): void;
}

/** What a promotion would store, or what it is waiting for. */
type Look<Value> = { readonly value: Value } | { readonly obstacle: string };

/** Waits until `look` has had the same value for a while. `changing` is the obstacle if it has not. */
export async function awaitReady<Value>(
  { clock, timers }: KafkaClient,
  { waitMs, onWaiting }: Patience,
  look: () => Promise<Look<Value>>,
  changing: string,
): Promise<Value> {
  const deadlineMs = clock.monotonicMs() + waitMs;
  let steady: { readonly text: string; readonly sinceMs: number } | undefined;
  for (;;) {
    const askedMs = clock.monotonicMs();
    const seen = await look();
    const text = 'value' in seen ? JSON.stringify(seen.value) : undefined;
    if ('value' in seen && steady !== undefined && steady.text === text) {
      if (askedMs - steady.sinceMs >= QUIET_MS) return seen.value;
    } else {
      const obstacle = 'obstacle' in seen ? seen.obstacle : steady && changing;
      if (obstacle !== undefined && clock.monotonicMs() >= deadlineMs)
        throw new Error(`${obstacle}. Nothing was promoted`);
      if (obstacle !== undefined) onWaiting(obstacle);
      steady = text === undefined ? undefined : { text, sinceMs: clock.monotonicMs() };
    }
    await sleep(timers, RETRY_MS);
  }
}
