/** A worker thread in virtual time. It runs the production handler on copies, late, and sometimes dies instead. */
import type { Timers } from '../../src/std/environment.ts';
import type { SeededRandom } from '../../src/std/seeded-random.ts';
import type { Thread, ThreadMessage } from '../../src/std/thread.ts';

const SLOW_CALLS = 0.05;
const SLOW_CALL_MS = 150;
const CALL_MS = 3;

export class SimulatedThread implements Thread {
  /** The share of calls in which the thread dies. */
  deathRate = 0;
  /** It dies in this many of the next calls. */
  deaths = 0;
  readonly #answer: (message: ThreadMessage) => Promise<ThreadMessage>;
  readonly #timers: Timers;
  readonly #random: SeededRandom;
  #stall: Promise<void> | undefined;

  constructor(answer: (message: ThreadMessage) => Promise<ThreadMessage>, timers: Timers, random: SeededRandom) {
    this.#answer = answer;
    this.#timers = timers;
    this.#random = random;
  }

  /** No call ends until the returned function is called. */
  stall(): () => void {
    let resume!: () => void;
    this.#stall = new Promise((resolve) => {
      resume = resolve;
    });
    return resume;
  }

  async call({ body, bytes }: ThreadMessage): Promise<ThreadMessage> {
    const random = this.#random;
    const delayMs = random.next() * (random.chance(SLOW_CALLS) ? SLOW_CALL_MS : CALL_MS);
    await new Promise<void>((resolve) => this.#timers.after(delayMs, resolve));
    await this.#stall;
    if (this.deaths > 0 || random.chance(this.deathRate)) {
      this.deaths = Math.max(0, this.deaths - 1);
      throw new Error('The thread ended: it was killed');
    }
    return this.#answer({ body: structuredClone(body), bytes: bytes.map((piece) => Uint8Array.from(piece)) });
  }

  async close(): Promise<void> {}
}
