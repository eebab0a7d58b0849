import type { Context } from './context.ts';

/** Lets a stream wait for updates. An update that arrives while it is busy ends the next wait immediately. */
export class Wakeup {
  #hasNews = false;
  #resolve = (): void => {};

  readonly ring = (): void => {
    this.#hasNews = true;
    this.#resolve();
  };

  /** Also resolves after `mostMs`, or when the request is aborted. */
  async wait(mostMs: number, { timers, signal }: Pick<Context, 'timers' | 'signal'>): Promise<void> {
    if (!this.#hasNews && !signal.aborted) {
      const timer = timers.after(mostMs, this.ring);
      signal.addEventListener('abort', this.ring);
      await new Promise<void>((resolve) => {
        this.#resolve = resolve;
      });
      timer.cancel();
      signal.removeEventListener('abort', this.ring);
    }
    this.#hasNews = false;
  }
}
