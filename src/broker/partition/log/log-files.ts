/**
 * Creates, syncs, truncates and removes the files of one replica. Async methods run in the log's exclusive section.
 *
 * A file is durable before a checkpoint references it (create → write → fsync → directory fsync). It is removed only
 * after a checkpoint without it is durable. So a restart always finds all files of its checkpoint.
 *
 * Startup opens thousands of replicas, so it only checks that the referenced files exist. Leftovers of the previous
 * process are cleaned up before the first write.
 */
import { assert } from '../../../std/assert.ts';
import type { DiskFile } from '../../../std/disk.ts';
import { isUnreadable } from '../../../std/disk.ts';
import { encodeHoles, endOf, ROW_BYTES } from '../kept/hole.ts';
import type { HoleMap } from '../kept/hole-map.ts';
import { holesBetween, markFilled, uncount } from '../kept/map-rows.ts';
import { writeAround } from '../kept/write-around.ts';
import type { LogSegment } from './log-segment.ts';
import { PartitionDamageError } from './partition-damage-error.ts';
import type { PartitionResources } from './partition-resources.ts';
import { PARTITIONS_DIRECTORY } from './replica-directory.ts';

/** Fewer index entries are not worth two files and two syncs. After a restart, lookups scan the log instead. */
const INDEX_ENTRIES_MIN = 64;
/** A segment with this many unsynced bytes is synced without waiting for a checkpoint. */
const SYNC_EARLY_BYTES = 2 * 1024 * 1024;
/** The threshold while no other sync is running. It staggers partitions that fill at the same rate. */
const SYNC_IDLE_BYTES = 512 * 1024;
/** Rows are written after this many bytes of the log, so that a salvage without the WAL misses few batches. */
const UNMAPPED_BYTES_MAX = 2 * 1024 * 1024;

/** The files referenced by the restored checkpoint. */
interface RestoredFiles {
  readonly segments: readonly LogSegment[];
  /** The names of its other files. */
  readonly names: readonly string[];
  /** The sizes of its maps, by path. */
  readonly maps: ReadonlyMap<HoleMap, number>;
}

interface ObsoleteFile {
  readonly path: string;
  readonly fromCheckpoint: number;
  readonly segment?: LogSegment;
}

export class LogFiles {
  readonly #resources: PartitionResources;
  readonly #directory: string;
  #hasDirectory = false;
  #isDirectoryDurable = false;
  /** Set until {@link tidy} has run. Until then the directory may hold extra files, and files that are too long. */
  #inheritance: RestoredFiles | undefined;
  /** Files were created or removed since the last directory sync. */
  #areNamesDirty = false;
  /** Checkpoints begun so far. */
  #checkpoints = 0;
  /** The number of the last checkpoint flushed to the WAL. */
  #durableCheckpoint = 0;
  /** Files that no checkpoint from `fromCheckpoint` on references. */
  #obsolete: ObsoleteFile[] = [];
  /** Segments were dropped since the last checkpoint began. */
  #hasNewlyDropped = false;
  /** The segments that each snapshot transfer has yet to read. */
  readonly #pins = new Set<ReadonlySet<LogSegment>>();
  /** For {@link tidy} to remove. */
  readonly #abandoned: { readonly segments: readonly LogSegment[]; readonly list: string | undefined }[] = [];

  constructor(resources: PartitionResources, directory: string) {
    this.#resources = resources;
    this.#directory = directory;
  }

  /** Whether a new checkpoint would allow files to be removed. */
  get wantsCheckpoint(): boolean {
    return this.#hasNewlyDropped;
  }

  /** Appends to the `.log` file at the segment's written end. */
  async appendToSegment(segment: LogSegment, pieces: readonly Uint8Array[]): Promise<void> {
    await this.tidy();
    if (!segment.hasFile) {
      await this.#ensureDirectory();
      this.#areNamesDirty = true;
      segment.hasFile = true;
    }
    segment.unsynced ??= await this.#resources.files.use(segment.logPath, { create: true });
    const { file } = segment.unsynced;
    const { holes: map, writtenBytes } = segment;
    // Their rows would begin a new file, which is lost when an operator puts the missing one back.
    if (map?.isMissing)
      for (const hole of map.unwritten.splice(map.passedRows)) this.#resources.kept.count(map, hole, -1);
    const end = pieces.reduce((sum, { length }) => sum + length, writtenBytes);
    const holes = map?.unwritten.slice(map.passedRows).filter(({ position }) => position < end) ?? [];
    if (holes.length === 0) await file.write(writtenBytes, pieces);
    else await writeAround(file, writtenBytes, pieces, holes);
    segment.unsyncedBytes += holes.reduce((left, { sizeBytes }) => left - sizeBytes, end - writtenBytes);
    if (map !== undefined) {
      map.passedRows += holes.length;
      map.logEnd = holes.length > 0 && endOf(holes.at(-1)!) === end ? end : undefined;
      if (end - (map.unwritten[0]?.position ?? end) >= UNMAPPED_BYTES_MAX) await this.#writeRows(segment);
    }
    // Sync early, because one large sync at the checkpoint would stall other disk I/O.
    const { syncs, files } = this.#resources;
    const dueBytes = syncs.isIdle ? SYNC_IDLE_BYTES : SYNC_EARLY_BYTES;
    if (segment.unsyncedBytes >= dueBytes || files.isCrowded) await this.#syncLog(segment);
  }

  /** Makes the files show the holes that writes have passed. */
  async #writeRows(segment: LogSegment): Promise<void> {
    const { holes: map, unsynced } = segment;
    if (map === undefined || map.passedRows === 0) return;
    assert(unsynced !== undefined, 'A log file was closed before the rows of its holes were written');
    if (map.logEnd !== undefined) await unsynced.file.truncate(map.logEnd);
    if (map.writtenRows === 0) this.#areNamesDirty = true;
    segment.unsyncedMap ??= await this.#resources.files.use(map.path, { create: true });
    const rows = encodeHoles(map.unwritten.slice(0, map.passedRows));
    await segment.unsyncedMap.file.write(map.writtenRows * ROW_BYTES, [rows]);
    map.writtenRows += map.passedRows;
    map.unwritten.splice(0, map.passedRows);
    map.passedRows = 0;
  }

  /** Durably writes repaired bytes to a `.log` file. Recreates the file if it is missing. */
  async patch(segment: LogSegment, position: number, bytes: Uint8Array): Promise<void> {
    const { disk, files, kept } = this.#resources;
    const { holes } = segment;
    await this.tidy();
    await this.#writeRows(segment);
    const sizeBytes = await disk.sizeOf(segment.logPath);
    if (sizeBytes === undefined) {
      await segment.unsyncedMap?.file.sync();
      // Otherwise writes would continue through the deleted file's open handle.
      this.closeFiles(segment);
      await disk.makeDirectory(this.#directory);
      this.#areNamesDirty = true;
      this.#isDirectoryDurable = false;
    }
    const use = await files.use(segment.logPath, { create: true });
    try {
      await use.file.write(position, [bytes]);
      // Holes need no repair, so none might come to restore the file's size.
      if (holes !== undefined && (sizeBytes ?? 0) < segment.writtenBytes) await use.file.truncate(segment.writtenBytes);
      await use.file.sync();
    } finally {
      use.release();
    }
    await this.syncNames();
    if (holes === undefined) return;
    const end = position + bytes.length;
    const touched = await holesBetween(kept, holes, position, end);
    await markFilled(
      kept,
      holes,
      touched.filter((hole) => hole.position >= position && endOf(hole) <= end),
    );
  }

  /** Syncs a segment's written bytes and, in parallel, its index entries if there are enough. */
  async sync(segment: LogSegment): Promise<void> {
    const { offsetIndex, timeIndex, offsetIndexPath, timeIndexPath } = segment;
    if (offsetIndex.memoryCount > 0) await this.tidy();
    const entries = offsetIndex.memoryCount;
    const isIndexDue = !segment.isIndexDamaged && (entries >= INDEX_ENTRIES_MIN || (segment.isSealed && entries > 0));
    await Promise.all([
      this.#syncLog(segment),
      isIndexDue ? this.#writeIndex(offsetIndexPath, offsetIndex) : undefined,
      isIndexDue ? this.#writeIndex(timeIndexPath, timeIndex) : undefined,
    ]);
  }

  /** Writes and syncs a state file. {@link syncNames} makes its directory entry durable. */
  async writeStateFile(name: string, bytes: Uint8Array): Promise<void> {
    await this.tidy();
    await this.#ensureDirectory();
    this.#areNamesDirty = true;
    const file = await this.#resources.disk.openFile(`${this.#directory}/${name}`, { create: true });
    try {
      await file.truncate(0);
      await file.write(0, [bytes]);
      await file.sync();
    } finally {
      await file.close();
    }
  }

  /** Rejects with {@link PartitionDamageError} if the file is missing, unreadable or shorter than `sizeBytes`. */
  async readStateFile(name: string, sizeBytes: number): Promise<Uint8Array> {
    const path = `${this.#directory}/${name}`;
    await this.#checkSize(path, sizeBytes);
    const file = await this.#resources.disk.openFile(path);
    try {
      return await file.read(0, sizeBytes);
    } catch (error) {
      throw isUnreadable(error) ? new PartitionDamageError(path, 'the disk cannot read it') : error;
    } finally {
      await file.close();
    }
  }

  /** Makes file creations and removals durable. */
  async syncNames(): Promise<void> {
    if (!this.#areNamesDirty) return;
    const { disk } = this.#resources;
    await disk.syncDirectory(this.#directory);
    this.#areNamesDirty = false;
    if (this.#isDirectoryDurable) return;
    await disk.syncDirectory(PARTITIONS_DIRECTORY);
    await disk.syncDirectory('.');
    this.#isDirectoryDurable = true;
  }

  /** Numbers a checkpoint. Call when taking its cut: it still references segments that are dropped later. */
  beginCheckpoint(): number {
    this.#hasNewlyDropped = false;
    return ++this.#checkpoints;
  }

  /** Call once the checkpoint is flushed to the WAL. Files that it does not reference become removable. */
  checkpointDurable(checkpoint: number): void {
    this.#durableCheckpoint = Math.max(this.#durableCheckpoint, checkpoint);
  }

  /** While true, the file names of dropped segments must not be reused. */
  get hasDroppedSegments(): boolean {
    return this.#obsolete.some(({ segment }) => segment !== undefined);
  }

  get hasRemovable(): boolean {
    return this.#obsolete.some((file) => this.#isRemovable(file));
  }

  #isRemovable({ fromCheckpoint, segment }: ObsoleteFile): boolean {
    if (fromCheckpoint > this.#durableCheckpoint) return false;
    return segment === undefined || ![...this.#pins].some((pinned) => pinned.has(segment));
  }

  /** Removes unreferenced files unless pinned. If one reappears after power loss, {@link tidy} removes it. */
  async removeObsolete(): Promise<void> {
    if (!this.hasRemovable) return;
    await this.tidy();
    const removable = this.#obsolete.filter((file) => this.#isRemovable(file));
    this.#obsolete = this.#obsolete.filter((file) => !this.#isRemovable(file));
    for (const { path, segment } of removable) {
      if (segment !== undefined) this.closeFiles(segment);
      if (path === segment?.holes?.path) {
        await uncount(this.#resources.kept, segment.holes);
        this.#resources.kept.close(segment.holes);
      }
      await this.#resources.disk.removeFile(path);
    }
    // A segment dropped before its first write has no files, and the directory may not exist.
    if (this.#hasDirectory) this.#areNamesDirty = true;
  }

  /** Keeps the files of whichever segments the set has, until {@link unpin}. */
  pin(segments: ReadonlySet<LogSegment>): void {
    this.#pins.add(segments);
  }

  unpin(segments: ReadonlySet<LogSegment>): void {
    this.#pins.delete(segments);
  }

  /** Has {@link tidy} remove segments that no checkpoint references, and before them the file that lists them. */
  abandon(segments: readonly LogSegment[], list: string | undefined): void {
    this.#abandoned.push({ segments, list });
  }

  /** Marks a file as obsolete from the next checkpoint on. */
  removeAfterCheckpoint(name: string): void {
    this.#obsolete.push({ path: `${this.#directory}/${name}`, fromCheckpoint: this.#checkpoints + 1 });
  }

  /** Marks the state file that the running checkpoint replaces as obsolete. */
  willRemoveState(name: string): void {
    this.#obsolete.push({ path: `${this.#directory}/${name}`, fromCheckpoint: this.#checkpoints });
  }

  /** Marks the segment's files as obsolete from the next checkpoint on. */
  segmentDropped(segment: LogSegment): void {
    const fromCheckpoint = this.#checkpoints + 1;
    const { logPath, offsetIndexPath, timeIndexPath } = segment;
    this.#hasNewlyDropped = true;
    this.#obsolete.push({ path: logPath, fromCheckpoint, segment });
    if (segment.holes !== undefined) this.#obsolete.push({ path: segment.holes.path, fromCheckpoint, segment });
    for (const path of [offsetIndexPath, timeIndexPath]) {
      this.#obsolete.push({ path, fromCheckpoint, segment });
      this.#resources.indexes.delete(path);
    }
  }

  /** Marks a synced map without open holes as obsolete from the next checkpoint on. */
  mapDropped(map: HoleMap): void {
    this.#resources.kept.close(map);
    this.#resources.files.forget(map.path);
    this.#obsolete.push({ path: map.path, fromCheckpoint: this.#checkpoints + 1 });
  }

  /** The maps of the dropped segments whose files still exist. */
  get droppedMaps(): HoleMap[] {
    return this.#obsolete.flatMap(({ path, segment }) => (path === segment?.holes?.path ? [segment.holes] : []));
  }

  /** Adopts a checkpoint's files. Rejects with {@link PartitionDamageError} if a log file is missing or short. */
  async restore(segments: readonly LogSegment[], names: readonly string[]): Promise<void> {
    const maps = segments.flatMap(({ holes }) =>
      holes === undefined ? [] : [[holes, holes.rows * ROW_BYTES] as const],
    );
    this.#inheritance = { segments, names, maps: new Map(maps) };
    for (const segment of segments) await this.#checkSize(segment.logPath, segment.sizeBytes);
    this.#isDirectoryDurable = segments.length > 0 || names.length > 0;
    this.#hasDirectory = this.#isDirectoryDurable;
  }

  /** Precedes every write, so that it never meets a leftover file of the same name. */
  async tidy(): Promise<void> {
    if (this.#inheritance !== undefined) await this.#tidyInherited(this.#inheritance);
    for (let next = this.#abandoned.shift(); next !== undefined; next = this.#abandoned.shift()) {
      if (next.list !== undefined) {
        await this.#resources.disk.removeFile(`${this.#directory}/${next.list}`);
        await this.#resources.disk.syncDirectory(this.#directory);
      }
      for (const segment of next.segments) await this.#remove(segment);
    }
  }

  /** Runs once after a restore: removes extra files, truncates long ones, and marks missing or short indexes. */
  async #tidyInherited({ segments, names: kept, maps }: RestoredFiles): Promise<void> {
    const { disk } = this.#resources;
    const names = await disk.list(this.#directory);
    this.#hasDirectory = names.length > 0;
    const expected = new Map(maps.entries().map(([{ path }, sizeBytes]) => [path, sizeBytes]));
    for (const segment of segments) {
      const { offsetIndex, timeIndex } = segment;
      expected.set(segment.logPath, segment.writtenBytes);
      if (offsetIndex.fileCount > 0)
        expected.set(segment.offsetIndexPath, offsetIndex.fileCount * offsetIndex.entryBytes);
      if (timeIndex.fileCount > 0) expected.set(segment.timeIndexPath, timeIndex.fileCount * timeIndex.entryBytes);
    }
    for (const name of names) {
      const path = `${this.#directory}/${name}`;
      if (expected.has(path) || kept.includes(name)) continue;
      // A corrupt index may still be open, and will be rewritten under the same name.
      this.#resources.files.forget(path);
      this.#resources.indexes.delete(path);
      await disk.removeFile(path);
      this.#areNamesDirty = true;
    }
    for (const segment of segments) {
      await this.#cut(segment.logPath, segment.writtenBytes);
      const isIndexed = await this.#hasIndexes(segment, expected);
      if (!isIndexed) segment.isIndexDamaged = true;
    }
    for (const [map, sizeBytes] of maps) map.isMissing = !(await this.#cut(map.path, sizeBytes));
    this.#inheritance = undefined;
  }

  /** Removes the files of a segment that no checkpoint ever referenced. */
  async discard(segment: LogSegment): Promise<void> {
    await this.tidy();
    await this.#remove(segment);
  }

  async #remove(segment: LogSegment): Promise<void> {
    this.closeFiles(segment);
    for (const path of [segment.logPath, segment.offsetIndexPath, segment.timeIndexPath]) {
      await this.#resources.disk.removeFile(path);
    }
    this.#areNamesDirty = this.#hasDirectory;
  }

  /** Closes the segment's files without syncing them. */
  closeFiles(segment: LogSegment): void {
    segment.unsynced?.release();
    segment.unsynced = undefined;
    segment.unsyncedMap?.release();
    segment.unsyncedMap = undefined;
    if (segment.holes !== undefined) this.#resources.files.forget(segment.holes.path);
    segment.unsyncedBytes = 0;
    for (const path of [segment.logPath, segment.offsetIndexPath, segment.timeIndexPath]) {
      this.#resources.files.forget(path);
      this.#resources.indexes.delete(path);
    }
  }

  /** Removes the replica's directory durably. */
  async destroy(): Promise<void> {
    const { disk } = this.#resources;
    // `#hasDirectory` is not set if the restore failed.
    if (!this.#hasDirectory && (await disk.list(this.#directory)).length === 0) return;
    await disk.removeDirectory(this.#directory);
    await disk.syncDirectory(PARTITIONS_DIRECTORY);
  }

  async #ensureDirectory(): Promise<void> {
    if (this.#hasDirectory) return;
    await this.#resources.disk.makeDirectory(this.#directory);
    this.#hasDirectory = true;
  }

  async #syncLog(segment: LogSegment): Promise<void> {
    if (segment.unsynced === undefined) return;
    await this.#writeRows(segment);
    const { unsynced, unsyncedMap } = segment;
    const sync = (): Promise<unknown> => Promise.all([unsynced.file.sync(), unsyncedMap?.file.sync()]);
    await this.#resources.syncs.run(sync, segment.unsyncedBytes);
    segment.unsynced = undefined;
    segment.unsyncedMap = undefined;
    segment.unsyncedBytes = 0;
    unsynced.release();
    unsyncedMap?.release();
  }

  async #writeIndex(path: string, index: LogSegment['offsetIndex'] | LogSegment['timeIndex']): Promise<void> {
    const { pieces, count } = index.memoryPieces();
    if (count === 0) return;
    if (index.fileCount === 0) this.#areNamesDirty = true;
    const use = await this.#resources.files.use(path, { create: true });
    try {
      await use.file.write(index.fileCount * index.entryBytes, pieces);
      await use.file.sync();
    } finally {
      use.release();
    }
    index.didWrite(count);
  }

  async #hasIndexes(segment: LogSegment, expected: ReadonlyMap<string, number>): Promise<boolean> {
    for (const path of [segment.offsetIndexPath, segment.timeIndexPath]) {
      const sizeBytes = expected.get(path);
      if (sizeBytes !== undefined && ((await this.#resources.disk.sizeOf(path)) ?? -1) < sizeBytes) return false;
    }
    return true;
  }

  /** False if the file is missing, which the next read reports. */
  async #cut(path: string, sizeBytes: number): Promise<boolean> {
    const foundBytes = await this.#resources.disk.sizeOf(path);
    if (foundBytes === undefined) return false;
    if (foundBytes <= sizeBytes) return true;
    const file: DiskFile = await this.#resources.disk.openFile(path);
    try {
      await file.truncate(sizeBytes);
    } finally {
      await file.close();
    }
    return true;
  }

  async #checkSize(path: string, sizeBytes: number): Promise<void> {
    const found = await this.#resources.disk.sizeOf(path);
    if (found === undefined) throw new PartitionDamageError(path, 'the file is missing');
    if (found < sizeBytes) throw new PartitionDamageError(path, `the file has only ${found} of ${sizeBytes} bytes`);
  }
}
