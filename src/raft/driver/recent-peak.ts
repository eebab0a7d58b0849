const MEMORY_MS = 10_000;

/** The highest value of the last 10 to 20 seconds in which values were observed. */
export class RecentPeak {
  #current = 0;
  #previous = 0;
  #sinceMs = 0;

  get value(): number {
    return Math.max(this.#current, this.#previous);
  }

  clear(): void {
    this.#current = 0;
    this.#previous = 0;
  }

  observe(value: number, nowMs: number): void {
    if (nowMs - this.#sinceMs >= MEMORY_MS) {
      this.#previous = this.#current;
      this.#current = 0;
      this.#sinceMs = nowMs;
    }
    this.#current = Math.max(this.#current, value);
  }
}
