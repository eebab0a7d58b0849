/**
 * Commands that may outlast a client's request timeout. Clients poll with an identical request, which joins the run in
 * progress or collects its undelivered result.
 */

import type { CommandAnswer } from '../../admin-api/serve.ts';
import type { Timers } from '../../std/environment.ts';

const ANSWER_MS = 5_000;
const ANSWER_KEPT_MS = 30_000;

export class LongCommands {
  readonly #timers: Timers;
  /** Keyed by request. */
  readonly #running = new Map<string, Promise<CommandAnswer>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** The result `{ isDone: false }` tells the client to poll again. */
  async answer(asked: string, execute: () => Promise<CommandAnswer>): Promise<CommandAnswer> {
    const running = this.#running.get(asked) ?? execute();
    const forget = (): void => {
      if (this.#running.get(asked) === running) this.#running.delete(asked);
    };
    if (!this.#running.has(asked)) {
      this.#running.set(asked, running);
      // An uncollected result expires, so that a later request does not get stale data.
      void running.then(() => this.#timers.after(ANSWER_KEPT_MS, forget));
    }
    const late = new Promise<undefined>((resolve) => void this.#timers.after(ANSWER_MS, () => resolve(undefined)));
    const answer = await Promise.race([running, late]);
    if (answer === undefined) return { kind: 'done', result: { isDone: false } };
    forget();
    return answer;
  }
}
