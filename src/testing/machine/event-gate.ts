import { nodeTimers } from '../../node/node-time.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';

/** All events of one broker pass through its gate, which can hold them like SIGSTOP, or drop them like SIGKILL. */
export class EventGate implements Timers {
  /** Tracked, because a pending timer would keep a stopped cluster in memory. */
  readonly #timers = new Set<TimerHandle>();
  readonly #pauses = new Set<() => void>();
  #held: (() => void)[] = [];
  #isClosed = false;

  get isPaused(): boolean {
    return this.#pauses.size > 0;
  }

  pass(event: () => void): void {
    if (this.#isClosed) return;
    if (this.isPaused) this.#held.push(event);
    else event();
  }

  passRequest(event: () => void): void {
    for (const onRequest of this.#pauses) onRequest();
    this.pass(event);
  }

  /** Settles like `operation`, but in a later turn and only once the gate lets it. */
  complete<T>(operation: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) return;
      operation().then(
        (result) => this.soon(() => resolve(result)),
        (error: unknown) => this.soon(() => reject(error)),
      );
    });
  }

  after(delayMs: number, callback: () => void): TimerHandle {
    if (this.#isClosed) return { cancel() {} };
    // A timer may be cancelled while its event is held.
    const timer = nodeTimers.after(delayMs, () => this.pass(() => this.#timers.delete(timer) && callback()));
    this.#timers.add(timer);
    return { cancel: () => void (this.#timers.delete(timer) && timer.cancel()) };
  }

  soon(callback: () => void): void {
    nodeTimers.soon(() => this.pass(callback));
  }

  /** Returns the function that ends this pause. */
  pause(onRequest: () => void): () => void {
    this.#pauses.add(onRequest);
    return () => {
      this.#pauses.delete(onRequest);
      for (const event of this.#held.splice(0)) this.pass(event);
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#held = [];
    this.#pauses.clear();
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }
}
