/**
 * Bytes charged to the compaction throttle per record, for its CPU time. Otherwise small or well-compressed records
 * would take a whole core. The price is higher while producers need the event loop. It falls as the backlog ages, so
 * that the cleaner keeps up if the configured rate allows.
 */
import type { Clock } from '../../../std/environment.ts';

const BYTES_ALONE = 128;
const BYTES_BESIDE_CLIENTS = 1280;
/** With a backlog this old, the cleaner stops yielding to producers. */
const PATIENCE_MS = 300_000;
const POLL_MS = 500;
/** Fewer entries than this between two samples count as housekeeping. */
const ENTRIES_MIN = 5;

export class RecordPrice {
  readonly #clock: Clock;
  readonly #entriesApplied: () => number;
  #poll = { atMs: Number.NEGATIVE_INFINITY, entries: 0, areClientsWriting: false };

  /** `entriesApplied` is a running total over all replicas of this broker. */
  constructor(clock: Clock, entriesApplied: () => number) {
    this.#clock = clock;
    this.#entriesApplied = entriesApplied;
  }

  bytes(behindMs: number): number {
    if (!this.#areClientsWriting()) return BYTES_ALONE;
    return BYTES_ALONE + (BYTES_BESIDE_CLIENTS - BYTES_ALONE) * Math.max(0, 1 - behindMs / PATIENCE_MS);
  }

  #areClientsWriting(): boolean {
    const atMs = this.#clock.monotonicMs();
    if (atMs - this.#poll.atMs >= POLL_MS) {
      const entries = this.#entriesApplied();
      this.#poll = { atMs, entries, areClientsWriting: entries - this.#poll.entries >= ENTRIES_MIN };
    }
    return this.#poll.areClientsWriting;
  }
}
