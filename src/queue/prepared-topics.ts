/**
 * A topic with a new id may be in a new cluster, whose group lacks the worker's configs. With the cluster's defaults, it
 * would skip the waiting jobs and drop the failed ones. A container often keeps its cluster id, so that tells nothing.
 */
import type { Clock } from '../std/environment.ts';

const RETRY_MS = 1000;

interface Preparation {
  readonly clock: Clock;
  readonly prepare: () => Promise<unknown>;
  readonly onFailure: (error: Error) => void;
}

export class PreparedTopics {
  readonly #preparation: Preparation;
  /** The former ids stay, because a broker that is out of date may still name one. */
  readonly #ids = new Set<string>();
  #nextAttemptMs = Number.NEGATIVE_INFINITY;

  constructor(preparation: Preparation) {
    this.#preparation = preparation;
  }

  add(topicId: string): void {
    this.#ids.add(topicId);
  }

  /** Whether the worker may fetch from this topic. If not, its group is set up again. */
  admit(topicId: string): boolean {
    if (this.#ids.has(topicId)) return true;
    if (this.#preparation.clock.monotonicMs() >= this.#nextAttemptMs) void this.#prepare(topicId);
    return false;
  }

  async #prepare(topicId: string): Promise<void> {
    const { clock, prepare, onFailure } = this.#preparation;
    this.#nextAttemptMs = Number.POSITIVE_INFINITY;
    try {
      await prepare();
      this.add(topicId);
      this.#nextAttemptMs = Number.NEGATIVE_INFINITY;
    } catch (error) {
      this.#nextAttemptMs = clock.monotonicMs() + RETRY_MS;
      onFailure(error as Error);
    }
  }
}
