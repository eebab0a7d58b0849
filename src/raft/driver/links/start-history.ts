/** Counts a peer's process starts from the start counter in each link's handshake. */
const STARTS_KEPT = 16;

export class StartHistory {
  /** The first entry is the baseline and does not count as a start. */
  #heard: { readonly atMs: number; readonly storeId: string; readonly session: number }[] = [];

  linkUp({ storeId, session }: { readonly storeId: string; readonly session: number }, nowMs: number): void {
    const last = this.#heard.at(-1);
    if (last?.storeId === storeId && last.session === session) return;
    // The counters of different stores are unrelated.
    if (last?.storeId !== storeId) this.#heard = [];
    this.#heard.push({ atMs: nowMs, storeId, session });
    if (this.#heard.length > STARTS_KEPT) this.#heard.shift();
  }

  /** Starts that ended before a link came up are counted with the next link. */
  since(fromMs: number): number {
    const before = this.#heard.findLast(({ atMs }) => atMs < fromMs) ?? this.#heard[0];
    return before === undefined ? 0 : this.#heard.at(-1)!.session - before.session;
  }
}
