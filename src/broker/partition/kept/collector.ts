/**
 * Removes kept files. A file goes only after the WAL has released it, and after every hole that it stands for is
 * filled and synced, or is in a segment that no checkpoint names any more. So a crash at any step loses nothing.
 */
import pMap from 'p-map';
import { BackgroundTask } from '../../../std/background-task.ts';
import { isNoSpace } from '../../../std/disk.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { PartitionResources } from '../log/partition-resources.ts';
import { type Filling, fillHoles } from './fill-holes.ts';
import { FillReserve } from './fill-reserve.ts';
import { covers, type HoleMap } from './hole-map.ts';
import type { Keeper } from './keeper.ts';
import { KEPT_DIRECTORY, type KeptFile } from './kept-files.ts';
import { holesIn } from './map-rows.ts';
import { findUnowned, survey } from './survey.ts';

/** A file with fewer dead bytes is not worth writing again. Its frames and slots alone take about 4%. */
const FILE_DEAD_SHARE_MIN = 1 / 8;
/** With more, writing the rest again costs so little that it is not worth waiting for it to die. */
const FILE_DEAD_SHARE_CHEAP = 3 / 4;
/** A file may live longer by this share of its age if its batches are about to be deleted. */
const PATIENCE_SHARE = 1 / 5;
/** After work that is not urgent, the collector rests this many times as long. */
const REST_FACTOR = 3;
/** Doctor mentions dead bytes from this share of the partitions' size. */
const WASTEFUL_SHARE = 1 / 8;
/** A segment takes ten operations in a row, and on a busy broker each waits for a turn of the event loop. */
const FILLS_MAX = 8;
const BACKOFF_MS_MAX = 3_600_000;

export interface CollectorOptions {
  readonly resources: PartitionResources;
  readonly keeper: Keeper;
  /** The size of all partitions. */
  storedBytes(): number;
}

/** Why a file could not be collected. */
export interface Obstacle {
  readonly kind: 'space' | 'damage' | 'unowned' | 'unwritten';
  readonly path: string;
  readonly sinceMs: number;
  readonly retryMs: number;
}

/** Why some holes are left. Those of a segment that will soon be deleted are no problem. */
type Blocker = Pick<Obstacle, 'kind' | 'path'> | { readonly kind: 'expiring' };

interface Urgency {
  readonly isUrgent: boolean;
  /** How long it waits for a segment's deletion, instead of writing its batches again. */
  readonly patienceMs: number;
}

export class Collector {
  readonly task: BackgroundTask;
  readonly totals = { collectedBytes: 0, filledBytes: 0 };
  readonly obstacles = new Map<KeptFile, Obstacle>();
  /** The size of the kept files, and what of it no hole needs. The latter leaves out the files that the WAL has. */
  keptBytes = 0;
  deadBytes = 0;
  /** The dead bytes that it collects without rest. Some may wait for batches that are about to expire. */
  overdueBytes = 0;
  /** Much space will come back, if not at once. */
  isWasteful = false;
  readonly #options: CollectorOptions;
  readonly #reserve: FillReserve;
  /** Since when the collector has seen each file with its present live bytes. */
  readonly #seen = new WeakMap<KeptFile, { readonly liveBytes: number; readonly sinceMs: number }>();
  /** Once there are too many dead bytes, all cheap files go, and not only enough to reach the limit. */
  #isDraining = false;
  #hasListed = false;
  #restsUntilMs = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(options: CollectorOptions) {
    const { kept, timers, onFailure } = options.resources;
    this.#options = options;
    this.#reserve = new FillReserve(kept.disk, options.keeper.segmentBytes);
    const fail = (error: unknown): void => void (this.#isStopped || onFailure(error as Error));
    this.task = new BackgroundTask({ timers, intervalMs: kept.settings.checkMs, run: () => this.#run(), fail });
  }

  get batchBytes(): number {
    return this.#options.resources.kept.batchBytes;
  }

  get missingPaths(): readonly string[] {
    return this.#options.resources.kept.missingPaths;
  }

  stop(): void {
    this.#isStopped = true;
    this.task.stop();
  }

  async #run(): Promise<void> {
    const { resources, keeper } = this.#options;
    const { kept, clock } = resources;
    if (!this.#hasListed && kept.lastLoadedId > 0) await findUnowned(kept);
    this.#hasListed = true;
    await survey(resources, () => this.#isStopped);
    const files = this.#measure();
    if (kept.byId.size === 0) return this.#reserve.remove();
    await this.#reserve.open();
    if (keeper.spareBytes > 0) await this.#reserve.replenish();
    // Other files may die meanwhile, and should not wait for the rest of this list.
    const endMs = clock.monotonicMs() + kept.settings.checkMs;
    for (const file of files) {
      const startMs = clock.monotonicMs();
      if (this.#isStopped || startMs > endMs) return this.task.trigger();
      const urgency = this.#urgencyOf(file, startMs);
      if (urgency === undefined) continue;
      await this.#collect(file, urgency.patienceMs);
      if (!urgency.isUrgent) this.#restsUntilMs = startMs + (1 + REST_FACTOR) * (clock.monotonicMs() - startMs);
    }
  }

  /** Returns the files that the WAL has released, those with the fewest live bytes first. */
  #measure(): KeptFile[] {
    const { resources, keeper, storedBytes } = this.#options;
    const all = [...resources.kept.byId.values()];
    const released = all.filter(({ isInWal }) => !isInWal);
    this.keptBytes = all.reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0);
    this.deadBytes = released.reduce((sum, file) => sum + deadBytesOf(file), 0);
    const partitionBytes = released.length === 0 ? 0 : storedBytes();
    this.isWasteful = this.deadBytes > Math.max(keeper.segmentBytes, WASTEFUL_SHARE * partitionBytes);
    const allowedBytes = Math.floor(Math.min(resources.kept.settings.deadShareMax * partitionBytes, keeper.spareBytes));
    const nowMs = resources.clock.monotonicMs();
    const collectableBytes = released.reduce(
      (sum, file) => sum + (this.#isRipe(file, nowMs) ? deadBytesOf(file) : 0),
      0,
    );
    const excessBytes = Math.min(collectableBytes, this.deadBytes - allowedBytes);
    const cheapBytes = released.reduce((sum, file) => sum + (isCheap(file) ? deadBytesOf(file) : 0), 0);
    this.#isDraining = excessBytes > 0 || (this.#isDraining && cheapBytes > 0);
    this.overdueBytes = this.#isDraining ? Math.max(excessBytes, cheapBytes) : 0;
    return released.sort((a, b) => a.liveBytes - b.liveBytes);
  }

  #urgencyOf(file: KeptFile, nowMs: number): Urgency | undefined {
    const { resources, keeper } = this.#options;
    const { ageMsMax, idleAgeMs, settleMs } = resources.kept.settings;
    if (nowMs < (this.obstacles.get(file)?.retryMs ?? nowMs)) return undefined;
    const wallMs = resources.clock.wallMs();
    // A clock that was ahead must not put off the erasure.
    file.createdMs = Math.min(file.createdMs, wallMs);
    const ageMs = wallMs - file.createdMs;
    const isRipe = this.#isRipe(file, nowMs);
    // An attempt at a missing file has all its batches repaired.
    if (file.isMissing || ageMs >= ageMsMax) return { isUrgent: true, patienceMs: 0 };
    const patienceMs = keeper.isIdle || keeper.spareBytes < 0 ? 0 : settleMs + PATIENCE_SHARE * ageMs;
    if (file.liveBytes <= 0 || (this.overdueBytes > 0 && isRipe)) return { isUrgent: true, patienceMs };
    const isDue = isRipe || ageMs >= idleAgeMs;
    return isDue && keeper.isIdle && nowMs >= this.#restsUntilMs ? { isUrgent: false, patienceMs } : undefined;
  }

  /** Whether enough of the file is dead, and the rest is not about to follow. */
  #isRipe(file: KeptFile, nowMs: number): boolean {
    const { resources, keeper } = this.#options;
    if (deadShareOf(file) < FILE_DEAD_SHARE_MIN) return false;
    const { liveBytes } = file;
    if (this.#seen.get(file)?.liveBytes !== liveBytes) this.#seen.set(file, { liveBytes, sinceMs: nowMs });
    const { settleMs, checkMs } = resources.kept.settings;
    const waitMs = isCheap(file) ? Math.min(settleMs, checkMs) : settleMs;
    return nowMs - this.#seen.get(file)!.sinceMs >= waitMs || keeper.spareBytes < 0;
  }

  async #collect(file: KeptFile, patienceMs: number): Promise<void> {
    const { kept, clock } = this.#options.resources;
    const deadBytes = deadBytesOf(file);
    const blocker = await this.#fillAll(file.id, patienceMs);
    if (this.#isStopped) return;
    if (blocker !== undefined && blocker.kind !== 'expiring') {
      const nowMs = clock.monotonicMs();
      const sinceMs = this.obstacles.get(file)?.sinceMs ?? nowMs;
      // Each attempt at a corrupt file starts a repair, which reads its whole segment.
      const backoffMs = blocker.kind === 'damage' ? Math.min(BACKOFF_MS_MAX, (nowMs - sinceMs) / 2) : 0;
      this.obstacles.set(file, { ...blocker, sinceMs, retryMs: nowMs + kept.settings.retryMs + backoffMs });
      return;
    }
    this.obstacles.delete(file);
    if (blocker !== undefined) return;
    kept.forget(file);
    await this.#reserve.replenish(file.path);
    await kept.disk.removeFile(file.path);
    // A file system may reuse the space only once the removal is durable.
    await kept.disk.syncDirectory(KEPT_DIRECTORY);
    this.totals.collectedBytes += deadBytes;
    this.keptBytes -= file.sizeBytes ?? 0;
    this.deadBytes = Math.max(0, this.deadBytes - deadBytes);
    this.overdueBytes = Math.max(0, this.overdueBytes - deadBytes);
  }

  /** No hole can be added for a file that the WAL has released. */
  async #fillAll(keptId: number, patienceMs: number): Promise<Blocker | undefined> {
    const { kept } = this.#options.resources;
    const filled = new Set<HoleMap>();
    // A log may be closed or opened meanwhile.
    for (;;) {
      const unowned = kept.unowned.entries().find(([, range]) => covers(range, keptId));
      if (unowned !== undefined) return { kind: 'unowned', path: unowned[0] };
      const maps = [...kept.maps].filter(([map]) => covers(map, keptId) && !filled.has(map));
      if (maps.length === 0) return undefined;
      // An obstacle stops no other segment, so that a corrupt file has all of them repaired at once.
      const found = await pMap(maps, ([map, owner]) => this.#fill({ map, ...owner }, keptId, patienceMs), {
        concurrency: FILLS_MAX,
      });
      const blockers = found.filter((each) => each !== undefined);
      if (blockers.length > 0) return blockers.find(({ kind }) => kind !== 'expiring') ?? blockers[0];
      for (const [map] of maps) filled.add(map);
    }
  }

  async #fill(
    target: Pick<Filling, 'map' | 'segment' | 'log'>,
    keptId: number,
    patienceMs: number,
  ): Promise<Blocker | undefined> {
    const { resources } = this.#options;
    const { map, segment, log } = target;
    const path = segment.logPath;
    if (map.isClosed || this.#isStopped) return undefined;
    // The WAL has moved their entries, and waits for the checkpoint that writes these rows.
    if (map.unwritten.some(({ place }) => place.keptId === keptId)) return { kind: 'unwritten', path };
    // A deletion that is long overdue may never come.
    const isExpiring = Math.abs(segment.createdTimeMs + log.lifespanMs - resources.clock.wallMs()) < patienceMs;
    if (isExpiring && (await holesIn(resources.kept, map, keptId)).length > 0) return { kind: 'expiring' };
    try {
      const filledBytes = await fillHoles({ ...target, resources, reserve: this.#reserve }, keptId);
      this.totals.filledBytes += filledBytes;
      return undefined;
    } catch (error) {
      if (isNoSpace(error) && error.operation !== 'sync') return { kind: 'space', path };
      if (!(error instanceof PartitionDamageError)) throw error;
      resources.onDamage(error, log.directory);
      return { kind: 'damage', path };
    }
  }
}

function isCheap(file: KeptFile): boolean {
  return deadShareOf(file) >= FILE_DEAD_SHARE_CHEAP;
}

function deadShareOf(file: KeptFile): number {
  return deadBytesOf(file) / Math.max(1, file.sizeBytes ?? 0);
}

function deadBytesOf({ sizeBytes = 0, liveBytes }: KeptFile): number {
  return Math.max(0, sizeBytes - Math.max(0, liveBytes));
}
