/** The share fetches that wait for records, by group, in the order of their arrival. */
import type { Timers } from '../../std/environment.ts';
import type { ShareTarget } from '../groups/share/share-calls.ts';
import type { SharePartition } from './share-partition.ts';
import { keyOf } from './share-sessions.ts';

/** A worker that was told of records may have become busy meanwhile. Twice as many are then told after this time. */
const TELL_MORE_MS = 10;

export interface WaitingFetch {
  /** By {@link keyOf}. */
  readonly targets: ReadonlyMap<string, ShareTarget>;
  /** It takes no records, and only waits to hear of them. */
  readonly isWatch: boolean;
  /** How many records it can take. A watch stands for one. */
  readonly slots: number;
  /** How many of the partition's records it could choose from, without the group's pause and limits. */
  readyIn(share: SharePartition): number;
  /** Tries again for an equal part of the records, with so many fetches still to be served. */
  retry(rivals: number): void;
}

export class WaitingFetches {
  readonly #timers: Timers;
  readonly #byGroup = new Map<string, Set<WaitingFetch>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Returns a function that removes it. */
  add(groupId: string, fetch: WaitingFetch): () => void {
    const fetches = this.#byGroup.get(groupId) ?? new Set();
    this.#byGroup.set(groupId, fetches.add(fetch));
    return () => {
      if (fetches.delete(fetch) && fetches.size === 0) this.#byGroup.delete(groupId);
    };
  }

  of(groupId: string): WaitingFetch[] {
    return [...(this.#byGroup.get(groupId) ?? [])];
  }

  /** Deferred, because a fetch may be the caller. */
  wake(target: ShareTarget, groupId: string, available = (): number => Number.POSITIVE_INFINITY): void {
    if (!this.#byGroup.has(groupId) || available() === 0) return;
    const key = keyOf(target);
    const serve = (watchesPerRecord: number): void => {
      const fetches = this.of(groupId).filter(({ targets }) => targets.has(key));
      const takers = fetches.filter(({ isWatch }) => !isWatch);
      for (let at = 0; at < takers.length && available() > 0; at++) takers[at]!.retry(takers.length - at);
      const watches = fetches.filter(({ isWatch }) => isWatch);
      const told = watches.slice(0, watchesPerRecord * available());
      for (const watch of told) watch.retry(1);
      if (told.length > 0 && told.length < watches.length)
        this.#timers.after(TELL_MORE_MS, () => serve(2 * watchesPerRecord));
    };
    this.#timers.soon(() => serve(1));
  }
}
