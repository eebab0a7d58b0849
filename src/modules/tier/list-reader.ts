/** Reads the lists of tiered extents, and rebuilds missing or corrupt ones in the background. */
import { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import {
  type ExtentList,
  type HeldExtent,
  type TierEntry,
  type TieredPartition,
  tieredKey,
} from '../../broker/partition/tier/tiered-extent.ts';
import type { Clock } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import { messageOf } from '../../std/message-of.ts';
import { PromiseCache } from '../../std/promise-cache.ts';
import { Semaphore } from '../../std/semaphore.ts';
import { type LostList, lastRun, type RebuildSource, rebuildList } from './rebuild-list.ts';
import { decodeTieredList } from './tiered-list.ts';

export interface ListReaderOptions extends RebuildSource {
  readonly clock: Clock;
  readonly log: Log;
}

/** A rebuild can read gigabytes, so after a failure it pauses this many times as long as it took. */
const PAUSE_FACTOR = 10;
const PAUSE_MS_MIN = 5_000;

export class ListReader {
  readonly #options: ListReaderOptions;
  readonly #cache = new PromiseCache<string, readonly HeldExtent[]>();
  readonly #turns = new Semaphore(1);
  readonly #rebuilding = new Set<string>();
  /** Failed rebuilds, by key. */
  readonly #failed = new Map<string, { readonly retryAtMs: number; readonly intact: readonly HeldExtent[] }>();
  /** The list that each hole belongs to. */
  readonly #holes = new WeakMap<ExtentList, ExtentList>();
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: ListReaderOptions) {
    this.#options = options;
  }

  /** Reads from the bucket itself. Undefined if the list is missing or corrupt. */
  async read(partition: TieredPartition, list: ExtentList): Promise<readonly HeldExtent[] | undefined> {
    const { store, prefix } = this.#options;
    const key = tieredKey(partition, list);
    const bytes = await store.read(prefix + key);
    const extents = bytes && decodeTieredList(bytes, list);
    if (extents !== undefined) this.#failed.delete(key);
    return extents;
  }

  /** Like {@link read}, for a list that is in use: it starts to rebuild a missing or corrupt one. */
  async check(partition: TieredPartition, list: ExtentList): Promise<readonly HeldExtent[] | undefined> {
    const extents = await this.read(partition, list);
    if (extents === undefined) this.rebuild({ ...list, key: tieredKey(partition, list) });
    return extents;
  }

  /**
   * Like {@link check}, but uses the cache, and rejects with a PartitionDamageError. If the list cannot be rebuilt, it
   * returns the intact extents, and for each hole a list that fails to open.
   */
  async open(partition: TieredPartition, list: ExtentList): Promise<readonly TierEntry[]> {
    const whole = this.#holes.get(list);
    try {
      return await this.#openWhole(partition, whole ?? list);
    } catch (error) {
      if (whole !== undefined || !(error instanceof PartitionDamageError) || !this.hasFailed(partition, list))
        throw error;
    }
    const { intact } = this.#failed.get(tieredKey(partition, list))!;
    return [...intact, undefined].flatMap((extent, at) => {
      const hole = { ...list, base: intact[at - 1]?.next ?? list.base, next: extent?.base ?? list.next };
      this.#holes.set(hole, list);
      return [...(hole.base < hole.next ? [hole] : []), ...(extent === undefined ? [] : [extent])];
    });
  }

  #openWhole(partition: TieredPartition, list: ExtentList): Promise<readonly HeldExtent[]> {
    const key = this.#options.prefix + tieredKey(partition, list);
    return this.#cache.get(key, async () => {
      const extents = await this.check(partition, list);
      if (extents === undefined) throw new PartitionDamageError(key, 'the list is missing or corrupt');
      return extents;
    });
  }

  hasFailed(partition: TieredPartition, list: ExtentList): boolean {
    return this.#failed.size > 0 && this.#failed.has(tieredKey(partition, list));
  }

  /** The last extents of a list whose rebuild has failed, as far as their objects exist. */
  survivorsOf(partition: TieredPartition, list: ExtentList): readonly HeldExtent[] {
    const { intact = [] } = this.#failed.get(tieredKey(partition, list)) ?? {};
    return lastRun(intact, list.next).map((extent) => ({ ...extent, addedMs: list.addedMs }));
  }

  rebuild(lost: LostList): void {
    const { key } = lost;
    const isPaused = this.#options.clock.monotonicMs() < (this.#failed.get(key)?.retryAtMs ?? this.#pausedUntilMs);
    if (isPaused || this.#rebuilding.has(key)) return;
    this.#rebuilding.add(key);
    void this.#turns.run(() => this.#rebuild(lost)).finally(() => this.#rebuilding.delete(key));
  }

  async #rebuild(lost: LostList): Promise<void> {
    const { store, prefix, clock, log } = this.#options;
    const object = `${store.location}/${prefix}${lost.key}`;
    const isFirst = !this.#failed.has(lost.key);
    if (isFirst) log.warn({ object }, 'A list of tiered objects is missing or corrupt, and is being rebuilt from them');
    const beganMs = clock.monotonicMs();
    const pauseMs = (): number => Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * (clock.monotonicMs() - beganMs));
    const outcome = await rebuildList(this.#options, lost).catch(messageOf);
    // An error of the store says nothing about the objects, so doctor must not advise to give them up.
    if (typeof outcome === 'string') {
      this.#pausedUntilMs = clock.monotonicMs() + pauseMs();
      return log.warn({ object, reason: outcome }, 'Cannot rebuild a list of tiered objects; retrying');
    }
    if (outcome.isRebuilt) {
      this.#failed.delete(lost.key);
      return log.warn({ object }, 'A list of tiered objects has been rebuilt. Find out what modifies the bucket');
    }
    this.#failed.set(lost.key, { retryAtMs: clock.monotonicMs() + pauseMs(), intact: outcome.extents });
  }
}
