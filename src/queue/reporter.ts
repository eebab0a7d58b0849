/** Tells the application of failed attempts and other problems. */
import { counted } from '../std/counted.ts';
import type { Clock } from '../std/environment.ts';
import type { Job, WorkerOptions } from './queue.d.cts';

const REPEAT_MS = 30_000;

/** Takes the place of a missing `onError`. */
export type Print = (line: string, error?: Error) => void;

/** A `postponed` job has asked for a later time, and keeps its attempt. */
export type Fate = 'failed' | 'given-up' | 'postponed';

interface Machine {
  readonly clock: Clock;
  readonly print?: Print;
}

export class Reporter {
  readonly #onError: WorkerOptions['onError'];
  readonly #machine: Machine;
  /** When each message was last reported. */
  readonly #reportedMs = new Map<string, number>();
  /** The waits that have not been printed yet. Under a rate limit, there are thousands in a second. */
  #postponed: { readonly count: number; readonly latest: Error } | undefined;
  #summedUpMs = Number.NEGATIVE_INFINITY;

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

  readonly reportFailure = (error: Error, job: Job, fate: Fate): void => {
    if (fate === 'postponed' && this.#onError === undefined) {
      this.#postponed = { count: (this.#postponed?.count ?? 0) + 1, latest: error };
      return;
    }
    const { attempt, offset, topic, partition } = job;
    const ending = fate === 'given-up' ? ', and the job is given up' : '';
    void this.#tell(`Attempt ${attempt} at offset ${offset} of ${topic}-${partition} failed${ending}:`, error, job);
  };

  /** To be called regularly. */
  sumUpIfDue(): void {
    if (this.#machine.clock.monotonicMs() - this.#summedUpMs >= REPEAT_MS) this.sumUp();
  }

  /** Prints one line for the waits so far. */
  sumUp(): void {
    if (this.#postponed === undefined) return;
    const { count, latest } = this.#postponed;
    this.#postponed = undefined;
    this.#summedUpMs = this.#machine.clock.monotonicMs();
    void this.#tell(
      `Jobs were postponed ${counted(count, 'time')} without losing an attempt. The latest reason: ${latest.message}`,
      latest,
    );
  }

  async #tell(line: string, error: Error, job?: Job): Promise<void> {
    try {
      if (this.#onError === undefined) this.#machine.print?.(line, job && error);
      else await this.#onError.call(undefined, error, job);
    } catch {
      // A broken logger must not stop the jobs.
    }
  }
}
