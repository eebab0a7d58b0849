/** Limits the total weight of the tasks that run at once. */
export class Semaphore {
  readonly #capacity: number;
  #used = 0;
  readonly #waiting: { readonly weight: number; readonly start: () => void }[] = [];

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get isIdle(): boolean {
    return this.#used === 0;
  }

  /** Starts tasks in call order. One that exceeds the capacity runs alone. */
  async run<Result>(task: () => Promise<Result>, weight = 1): Promise<Result> {
    const taken = Math.min(weight, this.#capacity);
    if (this.#waiting.length > 0 || this.#used + taken > this.#capacity) {
      await new Promise<void>((resolve) => this.#waiting.push({ weight: taken, start: resolve }));
    } else this.#used += taken;
    try {
      return await task();
    } finally {
      this.#used -= taken;
      this.#next();
    }
  }

  #next(): void {
    for (;;) {
      const first = this.#waiting[0];
      if (first === undefined || this.#used + first.weight > this.#capacity) return;
      this.#waiting.shift();
      this.#used += first.weight;
      first.start();
    }
  }
}
