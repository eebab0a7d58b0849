/**
 * The files of kept WAL segments, and the partition segments whose holes they stand for
 * (docs/internals/storage.md). A file is named `SESSION-NUMBER-SECONDS.kept`. The first two make its id, which is never
 * reused, and the last is the time of its creation.
 */
import { LRUCache } from 'lru-cache';
import { type Disk, type DiskFile, ifThereIsSpace, type OpenOptions, unlessMissing } from '../../../std/disk.ts';
import { FilePool, type FileUse } from '../log/file-pool.ts';
import type { LogSegment } from '../log/log-segment.ts';
import { PARTITIONS_DIRECTORY } from '../log/replica-directory.ts';
import type { Hole } from './hole.ts';
import type { HoleMap, KeptRange } from './hole-map.ts';
import { KEPT_SETTINGS, type KeptSettings } from './kept-settings.ts';

export const KEPT_FOLDER = 'kept';
/** Among the partitions, because their folder may be a volume of its own. */
export const KEPT_DIRECTORY = `${PARTITIONS_DIRECTORY}/${KEPT_FOLDER}`;
const NUMBERS = 2 ** 32;
const OPEN_FILES_MAX = 32;
const OPEN_DIRECT_FILES_MAX = 8;
/** With those that a WAL of the default size has open. */
export const KEPT_DESCRIPTORS = OPEN_FILES_MAX + OPEN_DIRECT_FILES_MAX + 16;
/** About 20 kB each. */
const BLOCKS_MAX = 512;
/** The WAL needs several new files a second, so they must not wait behind the syncs of partitions. */
const URGENT = { priority: 'wal' } as const;

export interface KeptFile {
  readonly id: number;
  readonly path: string;
  /** By the wall clock. */
  createdMs: number;
  /** Undefined until the collector has asked. */
  sizeBytes: number | undefined;
  /** The counted bytes of the holes that it stands for. */
  liveBytes: number;
  /** The WAL may write to it, or need it for a recovery. */
  isInWal: boolean;
  /** The last read did not find it. */
  isMissing?: boolean;
}

/** The log that has a segment with holes. */
export interface HoleOwner {
  readonly directory: string;
  readonly commonStartOffset: number;
  /** The age at which its last segment was deleted. Infinite if this process has seen none go. */
  readonly lifespanMs: number;
  dropMap(segment: LogSegment): void;
}

export class KeptFiles {
  readonly disk: Disk;
  readonly settings: KeptSettings;
  readonly byId = new Map<number, KeptFile>();
  /** Every map that an open log has, or that one of its checkpoints or snapshot transfers may still need. */
  readonly maps = new Map<HoleMap, { readonly segment: LogSegment; readonly log: HoleOwner }>();
  /** The other maps on the disk, by path. Nothing is filled for them, so their kept files must stay. */
  readonly unowned = new Map<string, KeptRange>();
  readonly blocks = new LRUCache<string, { readonly rows: number; readonly holes: Hole[] }>({ max: BLOCKS_MAX });
  /** The size of all batches that this process has left in kept files. */
  batchBytes = 0;
  /** The counted bytes of the holes whose file was missing at the start, by its id. */
  readonly #missing = new Map<number, number>();
  /** The highest id that {@link load} found, or 0. */
  lastLoadedId = 0;
  readonly #cached: FilePool;
  readonly #direct: FilePool;
  #cacheKeys = 0;
  #isDirectoryDurable = false;

  constructor(disk: Disk, onFailure: (error: Error) => void, settings?: Partial<KeptSettings>) {
    this.disk = disk;
    this.settings = { ...KEPT_SETTINGS, ...settings };
    this.#cached = new FilePool(disk, OPEN_FILES_MAX, onFailure);
    this.#direct = new FilePool(disk, OPEN_DIRECT_FILES_MAX, onFailure);
  }

  /** Reads only the names. */
  async load(directory = KEPT_DIRECTORY): Promise<this> {
    for (const name of await this.disk.list(directory)) {
      const [, session, number, seconds] = /^(\d+)-(\d+)-(\d+)\.kept$/.exec(name) ?? [];
      if (seconds === undefined) continue;
      const id = keptIdOf(Number(session), Number(number));
      const path = `${directory}/${name}`;
      this.lastLoadedId = Math.max(this.lastLoadedId, id);
      this.byId.set(id, {
        id,
        path,
        createdMs: 1000 * Number(seconds),
        sizeBytes: undefined,
        liveBytes: 0,
        isInWal: false,
      });
    }
    return this;
  }

  /** Creates a sparse file for the WAL, durably. False if the disk is full. */
  async create(id: number, sizeBytes: number, createdMs: number): Promise<boolean> {
    const { disk } = this;
    const path = `${KEPT_DIRECTORY}/${stemOf(id)}-${Math.max(0, Math.floor(createdMs / 1000))}.kept`;
    const isCreated = await ifThereIsSpace(async () => {
      const file = await this.#createFile(path);
      try {
        await file.truncate(sizeBytes);
        await file.sync();
      } finally {
        await file.close();
      }
    });
    if (!isCreated) {
      await disk.removeFile(path);
      return false;
    }
    await disk.syncDirectory(KEPT_DIRECTORY, URGENT);
    if (!this.#isDirectoryDurable) for (const parent of [PARTITIONS_DIRECTORY, '.']) await disk.syncDirectory(parent);
    this.#isDirectoryDurable = true;
    this.byId.set(id, { id, path, createdMs, sizeBytes, liveBytes: 0, isInWal: true });
    return true;
  }

  async #createFile(path: string): Promise<DiskFile> {
    const options = { ...URGENT, create: true, exclusive: true, failsWithoutSpace: true };
    const file = await unlessMissing(this.disk.openFile(path, options));
    if (file !== undefined) return file;
    this.#isDirectoryDurable = false;
    await this.disk.makeDirectory(KEPT_DIRECTORY, options);
    return this.disk.openFile(path, options);
  }

  /** For the WAL, which has the file until {@link release}. Undefined if it is missing. */
  async open(id: number, options: OpenOptions): Promise<DiskFile | undefined> {
    const file = this.byId.get(id);
    if (file === undefined) return undefined;
    file.isInWal = true;
    return unlessMissing(this.disk.openFile(file.path, options));
  }

  release(id: number): void {
    this.byId.get(id)!.isInWal = false;
  }

  /** For a read. The WAL writes past the page cache, which must therefore get no page of a file that may change. */
  async use(id: number, isDirect: boolean): Promise<FileUse | undefined> {
    const file = this.byId.get(id);
    if (file === undefined) return undefined;
    const direct = isDirect || file.isInWal;
    const use = await unlessMissing((direct ? this.#direct : this.#cached).use(file.path, { direct }));
    file.isMissing = use === undefined;
    return use;
  }

  async useMap(map: HoleMap): Promise<FileUse | undefined> {
    const use = map.isClosed ? undefined : await unlessMissing(this.#cached.use(map.path));
    map.isMissing = use === undefined;
    return use;
  }

  /** The maps and kept files that are gone, although batches that are not repaired yet need them. */
  get missingPaths(): string[] {
    const maps = this.maps.keys().filter(({ isMissing, repairedRows }) => isMissing && repairedRows === 0);
    const files = this.byId.values().filter(({ isMissing, liveBytes }) => isMissing && liveBytes > 0);
    const earlier = [...this.#missing].filter(([, sizeBytes]) => sizeBytes > 0);
    return [...[...maps, ...files].map(({ path }) => path), ...earlier.map(([id]) => patternOf(id))];
  }

  /** No read uses the file from now on. */
  forget({ id, path }: KeptFile): void {
    this.byId.delete(id);
    this.#cached.forget(path);
    this.#direct.forget(path);
  }

  own(map: HoleMap, segment: LogSegment, log: HoleOwner): void {
    this.maps.set(map, { segment, log });
    this.unowned.delete(map.path);
  }

  /** The map protects its kept files for as long as its own file exists. */
  disown(map: HoleMap): void {
    if (this.maps.has(map)) this.unowned.set(map.path, map.describe());
    this.close(map);
  }

  /** Call once no checkpoint needs the map, or none of its holes is left. */
  close(map: HoleMap): void {
    map.isClosed = true;
    this.maps.delete(map);
    this.#cached.forget(map.path);
  }

  /** Adds the bytes of a hole to the counts, or removes them. */
  count(map: HoleMap, { isFilled, place, sizeBytes }: Hole, sign: 1 | -1): void {
    if (isFilled) return;
    map.liveBytes += sign * sizeBytes;
    const file = this.byId.get(place.keptId);
    if (file === undefined) this.#missing.set(place.keptId, (this.#missing.get(place.keptId) ?? 0) + sign * sizeBytes);
    else file.liveBytes += sign * sizeBytes;
  }

  blockKey(map: HoleMap, block: number): string {
    map.cacheKey ??= this.#cacheKeys++;
    return `${map.cacheKey}-${block}`;
  }

  /** The next read opens them again. */
  closeFiles(): void {
    this.#cached.forgetAll();
    this.#direct.forgetAll();
  }
}

export function keptIdOf(session: number, number: number): number {
  return session * NUMBERS + number;
}

/** The path of a kept file whose time is unknown. */
export function patternOf(id: number): string {
  return `${KEPT_DIRECTORY}/${stemOf(id)}-*.kept`;
}

function stemOf(id: number): string {
  return [Math.floor(id / NUMBERS), id % NUMBERS].map((part) => `${part}`.padStart(6, '0')).join('-');
}
