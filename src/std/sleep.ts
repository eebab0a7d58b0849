import type { Timers } from './environment.ts';

export function sleep(timers: Pick<Timers, 'after'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => void timers.after(delayMs, resolve));
}
