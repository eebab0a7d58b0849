import { NoResponseError } from '../client/kafka-client.ts';
import { Semaphore } from '../std/semaphore.ts';

const RUNNING_MAX = 8;

/** Runs a few calls at a time, so that the others do not use up their timeouts while they wait. */
export class CallLine {
  readonly #turns = new Semaphore(RUNNING_MAX);
  #successes = 0;
  /** The latest call that timed out while no other succeeded. */
  #outage: NoResponseError | undefined;

  /** An outage also rejects the calls that wait, which would otherwise each take a timeout of their own. */
  run<Result>(call: () => Promise<Result>): Promise<Result> {
    const earlier = this.#outage;
    return this.#turns.run(async () => {
      if (this.#outage !== earlier) throw this.#outage;
      const successes = this.#successes;
      try {
        const result = await call();
        this.#successes++;
        return result;
      } catch (error) {
        if (error instanceof NoResponseError && this.#successes === successes) this.#outage = error;
        throw error;
      }
    });
  }
}
