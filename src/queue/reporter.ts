/** Tells the application of failed attempts and other problems. */
import type { Clock } from '../std/environment.ts';
import type { Job, WorkerOptions } from './queue.d.cts';

const REPEAT_MS = 30_000;

/** Takes the place of a missing `onError`. */
export type Print = (line: string, error?: Error) => void;

interface Machine {
  readonly clock: Clock;
  readonly print?: Print;
}

export class Reporter {
  readonly #onError: WorkerOptions['onError'];
  readonly #machine: Machine;
  /** By message. */
  readonly #reportedMs = new Map<string, number>();

  constructor(onError: WorkerOptions['onError'], machine: Machine) {
    this.#onError = onError;
    this.#machine = machine;
  }

  /** A lasting problem is not repeated at each retry. */
  readonly report = (error: Error): void => {
    const nowMs = this.#machine.clock.monotonicMs();
    for (const [message, atMs] of this.#reportedMs) if (nowMs - atMs >= REPEAT_MS) this.#reportedMs.delete(message);
    if (this.#reportedMs.has(error.message)) return;
    this.#reportedMs.set(error.message, nowMs);
    void this.#tell(error.message, error);
  };

  readonly reportFailure = (error: Error, job: Job, isGivenUp: boolean): void => {
    const { attempt, offset, topic, partition } = job;
    const fate = isGivenUp ? ', and the job is given up' : '';
    void this.#tell(`Attempt ${attempt} at offset ${offset} of ${topic}-${partition} failed${fate}:`, error, job);
  };

  async #tell(line: string, error: Error, job?: Job): Promise<void> {
    try {
      if (this.#onError === undefined) this.#machine.print?.(line, job && error);
      else await this.#onError.call(undefined, error, job);
    } catch {
      // A broken logger must not stop the jobs.
    }
  }
}
