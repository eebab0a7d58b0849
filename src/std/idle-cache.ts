import type { Clock } from './environment.ts';

/** A map whose entries expire when unused. It needs no timer, because each use removes the expired ones. */
export class IdleCache<Key, Value> {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #idleMs: number;
  /** The least recently used entry comes first. */
  readonly #entries = new Map<Key, { readonly value: Value; readonly usedMs: number }>();

  constructor(clock: Pick<Clock, 'monotonicMs'>, idleMs: number) {
    this.#clock = clock;
    this.#idleMs = idleMs;
  }

  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.set(key, entry.value);
    return entry?.value;
  }

  set(key: Key, value: Value): void {
    const nowMs = this.#clock.monotonicMs();
    this.#entries.delete(key);
    this.#entries.set(key, { value, usedMs: nowMs });
    for (const [oldest, { usedMs }] of this.#entries) {
      if (nowMs - usedMs <= this.#idleMs) break;
      this.#entries.delete(oldest);
    }
  }
}
