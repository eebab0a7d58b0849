/**
 * Commands that may take longer than clients wait for an answer. Those who ask again in the same words get the answer of the one that is under way, or the last one that nobody heard.
 */

import type { CommandAnswer } from '../../admin-api/serve.ts';
import type { Timers } from '../../std/environment.ts';

const ANSWER_MS = 5_000;
const ANSWER_KEPT_MS = 30_000;

export class LongCommands {
  readonly #timers: Timers;
  /** By what was asked. */
  readonly #running = new Map<string, Promise<CommandAnswer>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** `{ isDone: false }` as a result: ask again. */
  async answer(asked: string, execute: () => Promise<CommandAnswer>): Promise<CommandAnswer> {
    let running = this.#running.get(asked);
    if (running === undefined) {
      running = execute();
      this.#running.set(asked, running);
      // What was true then is not for somebody who asks later.
      const forget = (): void => void this.#timers.after(ANSWER_KEPT_MS, () => this.#running.delete(asked));
      void running.then(forget);
    }
    const late = new Promise<undefined>((resolve) => void this.#timers.after(ANSWER_MS, () => resolve(undefined)));
    const answer = await Promise.race([running, late]);
    if (answer === undefined) return { kind: 'done', result: { isDone: false } };
    this.#running.delete(asked);
    return answer;
  }
}
