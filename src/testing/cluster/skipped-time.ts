/**
 * The time that a test has skipped. No clock jumps, because clients go on stamping records with the real time, and
 * these would all look old. Instead, what was stored before a skip is older by that skip.
 */
export class SkippedTime {
  /** The newest first. */
  readonly #skips: { readonly atMs: number; readonly byMs: number }[] = [];

  add(atMs: number, byMs: number): void {
    this.#skips.unshift({ atMs, byMs });
  }

  readonly since = (storedMs: number): number =>
    this.#skips.reduce((sum, { atMs, byMs }) => (atMs > storedMs ? sum + byMs : sum), 0);

  /** The real age beyond which something is older than `limitMs`, once the skips are counted. */
  shorten(limitMs: number, nowMs: number): number {
    let leftMs = limitMs;
    for (const { atMs, byMs } of this.#skips) {
      const sinceMs = nowMs - atMs;
      if (leftMs <= sinceMs) break;
      leftMs = Math.max(sinceMs, leftMs - byMs);
    }
    return leftMs;
  }
}
