/**
 * Keeps clients away from a broker that has not caught up since its start. Its metadata may be older than what it has
 * already told them, and any response could repeat that: a topic is unknown, has fewer partitions, or still exists.
 *
 * A connection waits with its first request, and is closed if that takes long. Operators must be able to inspect and
 * recover a broker without a quorum, so their tools wait only in the first moments.
 */
import type { Timers } from '../../std/environment.ts';
import { isOwnTool } from './known-clients.ts';

/** Enough for a broker that reaches a quorum. After that, a client is better off at another one. */
export const START_WAIT_MS = 2_000;

export class StartGate {
  readonly #waiting = new Set<() => void>();
  #admitted: 'nobody' | 'tools' | 'all' = 'nobody';

  get isOpen(): boolean {
    return this.#admitted === 'all';
  }

  /** Call when the listeners accept connections. Returns a function that cancels the timer. */
  admitToolsSoon(timers: Pick<Timers, 'after'>): () => void {
    const timer = timers.after(START_WAIT_MS, () => this.isOpen || this.#admit('tools'));
    return () => timer.cancel();
  }

  open(): void {
    this.#admit('all');
  }

  /** True if the request must wait until `retry` is called. */
  holds(clientId: string | null, retry: () => void): boolean {
    if (this.isOpen || (this.#admitted === 'tools' && isOwnTool(clientId))) return false;
    this.#waiting.add(retry);
    return true;
  }

  cancel(retry: () => void): void {
    this.#waiting.delete(retry);
  }

  #admit(admitted: 'tools' | 'all'): void {
    this.#admitted = admitted;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const retry of waiting) retry();
  }
}
