/**
 * Manages the WAL's files: creates them zero-filled, reuses free ones and sets corrupt ones aside. It touches a used
 * file only after the caller has given it back.
 */
import { assert } from '../std/assert.ts';
import { BLOCK_BYTES, type Disk, type DiskFile, ifThereIsSpace } from '../std/disk.ts';
import { KeptSegmentFile, type SegmentKeeper } from './kept-segment.ts';
import { SEGMENT_DATA_POSITION, wordsOf } from './layout.ts';
import { encodeSegmentHeader, type SegmentHeader } from './segment.ts';
import { Stamps } from './stamp.ts';

export const SEGMENT_SUFFIX = '.wal';
export const UNFINISHED_SUFFIX = '.new';
/** Zeros are written in pieces of this size. */
const FILL_BYTES = 1024 * 1024;
/** How many corrupt segments and torn flushes are kept for inspection. */
const KEPT_FILES_MAX = 8;

/** Whether a WAL's directory may hold this name. */
export function isWalFile(name: string): boolean {
  return /^(\d+\.wal(\.new)?|damaged|torn)$/.test(name);
}

export class SegmentFiles {
  /** So many free files may exist beyond the WAL's limit. */
  spareMax = 0;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #segmentBytes: number;
  readonly #keeper: SegmentKeeper | undefined;
  readonly #headerBlock: Uint8Array;
  /** The files that were zeroed since {@link markForWipe}. Undefined before its first call. */
  #wiped: WeakSet<DiskFile> | undefined;
  #zeros: Uint8Array | undefined;
  #nextNumber = 1;
  readonly #free: DiskFile[] = [];
  #count = 0;
  #totalBytes = 0;

  constructor(disk: Disk, directory: string, segmentBytes: number, keeper?: SegmentKeeper) {
    this.#keeper = keeper;
    this.#disk = disk;
    this.#directory = directory;
    this.#segmentBytes = segmentBytes;
    this.#headerBlock = disk.allocateAligned(BLOCK_BYTES);
  }

  /** Files that exist, in use or free. */
  get count(): number {
    return this.#count;
  }

  /** Their total size, in segments of the usual size. */
  get total(): number {
    return Math.ceil(this.#totalBytes / this.#segmentBytes);
  }

  /** The part of {@link total} that the limit applies to. */
  get limited(): number {
    return this.total - Math.min(this.free, this.spareMax);
  }

  get free(): number {
    return this.#free.length;
  }

  /** Opens all segment files. Leftovers of an unfinished creation are removed. */
  async openAll(): Promise<DiskFile[]> {
    await this.#disk.makeDirectory(this.#directory);
    const parent = this.#directory.includes('/') ? this.#directory.slice(0, this.#directory.lastIndexOf('/')) : '.';
    await this.#disk.syncDirectory(parent);
    const files: DiskFile[] = [];
    for (const name of await this.#disk.list(this.#directory)) {
      if (name.endsWith(UNFINISHED_SUFFIX)) await this.#disk.removeFile(this.#path(name));
      if (!name.endsWith(SEGMENT_SUFFIX)) continue;
      const number = Number.parseInt(name, 10);
      if (Number.isInteger(number)) this.#nextNumber = Math.max(this.#nextNumber, number + 1);
      const file = await this.#disk.openFile(this.#path(name), { direct: true, priority: 'wal' });
      files.push(file);
      const sizeBytes = await file.size();
      this.#count++;
      this.#totalBytes += sizeBytes;
    }
    // A killed process may have left an unsynced name, which is visible now but would not survive a power loss.
    await this.#disk.syncDirectory(this.#directory);
    return files;
  }

  /** The file with the flushes of a kept segment. If that is missing, the stamps in the ring's file show the loss. */
  async follow(ring: DiskFile, keptId: number): Promise<DiskFile> {
    return (this.#keeper && (await KeptSegmentFile.open(this.#keeper, keptId, ring))) ?? ring;
  }

  /** Has each file zeroed before its next use. */
  markForWipe(): void {
    this.#wiped = new WeakSet();
  }

  /** Frees a file for reuse, or deletes it if it does not have the usual size. */
  async giveBack(file: DiskFile, sizeBytes: number): Promise<void> {
    if (file instanceof KeptSegmentFile) {
      const ring = await this.#release(file);
      await this.giveBack(ring, await ring.size());
    } else if (sizeBytes === this.#segmentBytes) this.#free.push(file);
    else await this.discard(file);
  }

  /** Deletes a file durably. Files are deleted one by one in sequence order, so a power loss leaves no gap. */
  async discard(file: DiskFile): Promise<void> {
    const ring = file instanceof KeptSegmentFile ? file.ring : file;
    await this.#forget(ring, file instanceof KeptSegmentFile ? file.ringBytes : await ring.size());
    await this.#disk.removeFile(ring.path);
    await this.#disk.syncDirectory(this.#directory);
    if (file instanceof KeptSegmentFile) await file.release();
  }

  async discardFree(): Promise<void> {
    const file = this.#free.shift();
    if (file !== undefined) await this.discard(file);
  }

  /** Deletes free files down to the limit, but leaves `freeMin` of them. */
  async discardSurplus(segmentsMax: number, freeMin: () => number): Promise<void> {
    while (this.free > Math.max(freeMin(), this.spareMax) && this.limited > segmentsMax) await this.discardFree();
  }

  /** Sets a corrupt segment aside for inspection. */
  async putAside(file: DiskFile, sequence: number): Promise<void> {
    if (file instanceof KeptSegmentFile) return this.putAside(await this.#release(file), sequence);
    await this.#forget(file, await file.size());
    const directory = this.#path('damaged');
    if (!(await ifThereIsSpace(() => this.#disk.makeDirectory(directory, { failsWithoutSpace: true })))) {
      await this.#disk.removeFile(file.path);
      return this.#disk.syncDirectory(this.#directory);
    }
    await this.#disk.rename(file.path, `${directory}/${String(sequence).padStart(10, '0')}${SEGMENT_SUFFIX}`);
    await this.#disk.syncDirectory(directory);
    await this.#disk.syncDirectory(this.#directory);
    await this.#forgetOld(directory);
  }

  /** Keeps a copy of a torn extent that recovery cuts. */
  async keepTorn(sequence: number, position: number, bytes: Uint8Array): Promise<void> {
    const directory = this.#path('torn');
    const name = `${String(sequence).padStart(10, '0')}-${String(position).padStart(10, '0')}`;
    await ifThereIsSpace(async () => {
      await this.#disk.makeDirectory(directory, { failsWithoutSpace: true });
      const file = await this.#disk.openFile(`${directory}/${name}`, { create: true, failsWithoutSpace: true });
      await file.write(0, [bytes]).finally(() => file.close());
    });
    await this.#forgetOld(directory);
  }

  /** Makes one more zero-filled file, durably, and adds it to the free ones. */
  async create(): Promise<void> {
    const file = await this.#make(this.#segmentBytes);
    this.#wiped?.add(file);
    this.#free.push(file);
  }

  async #make(sizeBytes: number): Promise<DiskFile> {
    const number = this.#nextNumber++;
    const path = this.#path(`${String(number).padStart(8, '0')}${SEGMENT_SUFFIX}`);
    const unfinished = path + UNFINISHED_SUFFIX;
    try {
      await this.#fill(unfinished, sizeBytes);
      await this.#disk.rename(unfinished, path);
      await this.#disk.syncDirectory(this.#directory);
    } catch (error) {
      await this.#disk.removeFile(unfinished).catch(() => undefined);
      throw error;
    }
    this.#count++;
    this.#totalBytes += sizeBytes;
    return this.#disk.openFile(path, { direct: true, priority: 'wal' });
  }

  /** Starts a segment in the oldest free file. Resolves when its header is durable. */
  async begin(header: Omit<SegmentHeader, 'sizeBytes'>, isKept = false): Promise<DiskFile> {
    const file = this.#free.shift();
    assert(file !== undefined, 'A free segment file is needed');
    const sizeBytes = this.#segmentBytes;
    if (this.#wiped?.has(file) === false) await this.#wipe(file);
    const keptId = isKept ? await this.#keeper?.create(sizeBytes) : undefined;
    if (keptId === undefined) return this.#begin(file, { ...header, sizeBytes });
    await this.#begin(file, { ...header, sizeBytes, keptId });
    // If the header is destroyed, these stamps show that the file belongs to this segment and not to an old one.
    new Stamps(header.storeId).stampAll(wordsOf(this.#headerBlock.fill(0)), header.sequence, 1);
    await file.write(SEGMENT_DATA_POSITION, [this.#headerBlock]);
    await file.sync();
    const kept = await this.follow(file, keptId);
    assert(kept !== file, 'A kept file is missing right after its creation');
    return kept;
  }

  /** The header stays, because recovery would take a torn remainder without one for corruption. */
  async #wipe(file: DiskFile): Promise<void> {
    await this.#writeZeros(file, SEGMENT_DATA_POSITION, this.#segmentBytes);
    this.#wiped?.add(file);
  }

  /** Returns the ring's file. */
  async #release(file: KeptSegmentFile): Promise<DiskFile> {
    const lentBytes = file.ringBytes - (await file.ring.size());
    this.#totalBytes -= lentBytes;
    await file.release();
    return file.ring;
  }

  /** Starts a segment of an unusual size. Its file is deleted when it is given back. */
  async beginOfSize(header: SegmentHeader): Promise<DiskFile> {
    return this.#begin(await this.#make(header.sizeBytes), header);
  }

  async #begin(file: DiskFile, header: SegmentHeader): Promise<DiskFile> {
    encodeSegmentHeader(this.#headerBlock, header);
    await file.write(0, [this.#headerBlock]);
    await file.sync();
    return file;
  }

  /** Closes the free files; those in use are closed by their owner. */
  async close(): Promise<void> {
    for (const file of this.#free.splice(0)) await file.close();
  }

  async #fill(path: string, sizeBytes: number): Promise<void> {
    const file = await this.#disk.openFile(path, { create: true, direct: true, failsWithoutSpace: true });
    await this.#writeZeros(file, 0, sizeBytes).finally(() => file.close());
  }

  async #writeZeros(file: DiskFile, from: number, to: number): Promise<void> {
    this.#zeros ??= this.#disk.allocateAligned(Math.min(FILL_BYTES, this.#segmentBytes));
    for (let at = from; at < to; at += this.#zeros.length) {
      await file.write(at, [this.#zeros.subarray(0, Math.min(this.#zeros.length, to - at))]);
    }
    await file.sync();
  }

  async #forget(file: DiskFile, sizeBytes: number): Promise<void> {
    this.#count--;
    this.#totalBytes -= sizeBytes;
    await file.close();
  }

  async #forgetOld(directory: string): Promise<void> {
    const names = await this.#disk.list(directory);
    for (const name of names.slice(0, Math.max(0, names.length - KEPT_FILES_MAX))) {
      await this.#disk.removeFile(`${directory}/${name}`);
    }
  }

  #path(name: string): string {
    return this.#directory === '.' ? name : `${this.#directory}/${name}`;
  }
}
