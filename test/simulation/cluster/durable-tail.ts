/**
 * The WAL pages that a disk synced most recently, so that an oracle can verify a flush without trusting the broker.
 * They are kept across restarts and wipes, because a flush counted toward the quorum when it happened.
 */

const KEPT_BYTES = 1024 * 1024;

interface Flushed {
  readonly atMs: number;
  readonly pages: readonly Uint8Array[];
  readonly sizeBytes: number;
}

export class DurableTail {
  readonly #flushed: Flushed[] = [];
  #sizeBytes = 0;
  /** Everything flushed after this time is still known. */
  sinceMs = Number.NEGATIVE_INFINITY;

  add(atMs: number, pages: readonly Uint8Array[]): void {
    let sizeBytes = 0;
    for (const page of pages) sizeBytes += page.length;
    this.#flushed.push({ atMs, pages, sizeBytes });
    this.#sizeBytes += sizeBytes;
    while (this.#sizeBytes > KEPT_BYTES) {
      const oldest = this.#flushed.shift()!;
      this.#sizeBytes -= oldest.sizeBytes;
      this.sinceMs = oldest.atMs;
    }
  }

  /**
   * Whether a page flushed since `sinceMs` contains one of the markers. The WAL overwrites some bytes of each sector
   * with stamps, so callers pass several markers that are some bytes apart.
   */
  holds(markers: readonly Buffer[], sinceMs: number): boolean {
    return markers.some((marker) => this.#holds(marker, sinceMs));
  }

  #holds(marker: Buffer, sinceMs: number): boolean {
    for (let at = this.#flushed.length - 1; at >= 0; at--) {
      const { atMs, pages } = this.#flushed[at]!;
      if (atMs < sinceMs) return false;
      for (const page of pages) {
        if (Buffer.from(page.buffer, page.byteOffset, page.byteLength).includes(marker)) return true;
      }
    }
    return false;
  }
}
