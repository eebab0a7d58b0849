import type { Clock } from '../../std/environment.ts';

/** Long enough to explain a consumer that has stopped. */
const RECENT_MS = 3_600_000;
const TOPICS_MAX = 10_000;

/** The topics that kafkajs consumers have fetched from this broker in the last hour. */
export class FetchedTopics {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #fetchedMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  add(topic: string): void {
    if (this.#fetchedMs.size > TOPICS_MAX) this.#fetchedMs.clear();
    this.#fetchedMs.set(topic, this.#clock.monotonicMs());
  }

  get recent(): string[] {
    const sinceMs = this.#clock.monotonicMs() - RECENT_MS;
    return [...this.#fetchedMs].flatMap(([topic, fetchedMs]) => (fetchedMs > sinceMs ? topic : []));
  }
}
