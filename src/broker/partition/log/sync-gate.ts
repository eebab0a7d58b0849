/**
 * Limits how many bytes of partition files are being synced at once. WAL flushes queue behind these syncs, and
 * simultaneous checkpoints would stall them for about 100 ms.
 */
export class SyncGate {
  readonly #bytesMax: number;
  #bytes = 0;
  readonly #waiting: { readonly bytes: number; readonly start: () => void }[] = [];

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isIdle(): boolean {
    return this.#bytes === 0;
  }

  /** Runs syncs in call order as capacity allows. One that exceeds the limit runs alone. */
  async run(bytes: number, sync: () => Promise<void>): Promise<void> {
    const taken = Math.min(bytes, this.#bytesMax);
    if (this.#waiting.length > 0 || this.#bytes + taken > this.#bytesMax) {
      await new Promise<void>((resolve) => this.#waiting.push({ bytes: taken, start: resolve }));
    } else this.#bytes += taken;
    try {
      await sync();
    } finally {
      this.#bytes -= taken;
      this.#next();
    }
  }

  #next(): void {
    for (;;) {
      const first = this.#waiting[0];
      if (first === undefined || this.#bytes + first.bytes > this.#bytesMax) return;
      this.#waiting.shift();
      this.#bytes += first.bytes;
      first.start();
    }
  }
}
