/** Makes requests wait while the authorizer indexes many new ACLs, which it does in turns of the event loop. */
import type { Timers } from '../../std/environment.ts';
import type { Authorizer } from './authorizer.ts';

export class AclWait {
  readonly #authorizer: Authorizer;
  readonly #timers: Pick<Timers, 'soon'>;
  readonly #waiting = new Set<() => void>();

  constructor(authorizer: Authorizer, timers: Pick<Timers, 'soon'>) {
    this.#authorizer = authorizer;
    this.#timers = timers;
  }

  /** True if the request must wait until `retry` is called. */
  holds(retry: () => void): boolean {
    if (this.#waiting.size === 0 && !this.#step()) return false;
    this.#waiting.add(retry);
    return true;
  }

  /** Returns whether another step follows. */
  #step(): boolean {
    if (this.#authorizer.indexSome?.() !== true) return false;
    this.#timers.soon(() => {
      if (this.#step()) return;
      const waiting = [...this.#waiting];
      this.#waiting.clear();
      for (const retry of waiting) retry();
    });
    return true;
  }
}
