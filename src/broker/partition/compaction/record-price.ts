/**
 * What a record counts for the pace of compaction beside its size, for the CPU time that it takes: else small or well
 * compressed ones would take a whole core. Clients that write need the same event loop, so the price is higher beside
 * them. It comes down again as the cleaner falls behind, which thus keeps up with whatever the configured rate can.
 */
import type { Clock } from '../../../std/environment.ts';

const BYTES_ALONE = 128;
const BYTES_BESIDE_CLIENTS = 1280;
/** Behind for so long, the cleaner gives way no more. */
const PATIENCE_MS = 300_000;
const LOOK_MS = 500;
/** Fewer entries between two looks are the cluster's own housekeeping. */
const ENTRIES_MIN = 5;

export class RecordPrice {
  readonly #clock: Clock;
  readonly #entriesApplied: () => number;
  #look = { atMs: Number.NEGATIVE_INFINITY, entries: 0, areClientsWriting: false };

  /** `entriesApplied`: by all replicas of the broker, so far. */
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
    if (atMs - this.#look.atMs >= LOOK_MS) {
      const entries = this.#entriesApplied();
      this.#look = { atMs, entries, areClientsWriting: entries - this.#look.entries >= ENTRIES_MIN };
    }
    return this.#look.areClientsWriting;
  }
}
