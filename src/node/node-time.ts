import { performance } from 'node:perf_hooks';
import timers from 'node:timers';
import type { Clock, TimerHandle, Timers } from '../std/environment.ts';

export const nodeClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
};

/** Longest delay that Node's timers take; a longer one would fire at once. */
const DELAY_MS_MAX = 2 ** 31 - 1;

export const nodeTimers: Timers = {
  after(delayMs, callback): TimerHandle {
    const timer = setTimeout(callback, Math.min(delayMs, DELAY_MS_MAX));
    return { cancel: () => clearTimeout(timer) };
  },
  soon(callback) {
    setImmediate(callback);
  },
};

const { setTimeout: setRealTimeout, clearTimeout: clearRealTimeout, setImmediate: setRealImmediate } = timers;

/** For code that runs inside applications, whose tests may install fake timers. */
export const realTimers: Timers = {
  after(delayMs, callback): TimerHandle {
    const timer = setRealTimeout(callback, Math.min(delayMs, DELAY_MS_MAX));
    return { cancel: () => clearRealTimeout(timer) };
  },
  soon(callback) {
    setRealImmediate(callback);
  },
};

/** Like {@link realTimers}, but a delay keeps no process alive. */
export const backgroundTimers: Timers = {
  ...realTimers,
  after(delayMs, callback): TimerHandle {
    const timer = setRealTimeout(callback, Math.min(delayMs, DELAY_MS_MAX)).unref();
    return { cancel: () => clearRealTimeout(timer) };
  },
};

/** Ignores a fake `Date` that is installed after this module was loaded. */
export const realClock: Clock = { ...nodeClock, wallMs: Date.now };

/** Timers that never fire after `close()`. They are not tracked, which is cheaper, and so keep no process alive. */
export class ClosableTimers implements Timers {
  #isClosed = false;
  readonly #fire = (callback: () => void): void => {
    if (!this.#isClosed) callback();
  };

  after(delayMs: number, callback: () => void): TimerHandle {
    const timer = setTimeout(this.#fire, Math.min(delayMs, DELAY_MS_MAX), callback).unref();
    return { cancel: () => clearTimeout(timer) };
  }

  soon(callback: () => void): void {
    setImmediate(this.#fire, callback);
  }

  close(): void {
    this.#isClosed = true;
  }
}
