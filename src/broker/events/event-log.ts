/** A ring buffer of recent events. Readers track their own positions, so a slow reader holds no memory. */
import type { ClusterChange, ClusterEvent, EventLogState } from '../../admin-api/cluster-event.ts';
import type { Clock } from '../../std/environment.ts';

const EVENTS_MAX = 10_000;
const PAGE_EVENTS = 500;

export class EventLog {
  readonly session: number;
  readonly #clock: Clock;
  readonly #ring: ClusterEvent[] = [];
  readonly #listeners = new Set<() => void>();
  #last = 0;
  #sinceMs: number;

  constructor(session: number, clock: Clock) {
    this.session = session;
    this.#clock = clock;
    this.#sinceMs = clock.wallMs();
  }

  get state(): EventLogState {
    return { session: this.session, sinceMs: this.#sinceMs, nowMs: this.#clock.wallMs(), last: this.#last };
  }

  add(change: ClusterChange): void {
    const slot = this.#last % EVENTS_MAX;
    this.#sinceMs = this.#ring[slot]?.timeMs ?? this.#sinceMs;
    this.#ring[slot] = { number: ++this.#last, timeMs: this.#clock.wallMs(), ...change };
    for (const listener of this.#listeners) listener();
  }

  /** The oldest retained events with a number above `after`. */
  page(after: number): ClusterEvent[] {
    const from = Math.max(0, after, this.#last - EVENTS_MAX);
    const length = Math.min(PAGE_EVENTS, this.#last - from);
    return Array.from({ length }, (_, index) => this.#ring[(from + index) % EVENTS_MAX]!);
  }

  /** Returns a function that unsubscribes. */
  onAdded(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
