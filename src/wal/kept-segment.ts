/**
 * A kept segment has its flushes in a file of its own, which outlives its place in the WAL so that partitions need not
 * write their large batches again. It still takes a file of the ring, whose header names that file. So the ring alone
 * says which segments exist, and it has its full size when the disk fills up.
 */
import { writeWithLoan } from '../std/borrow-space.ts';
import type { DiskFile, OpenOptions } from '../std/disk.ts';
import { BLOCK_BYTES } from '../std/disk.ts';
import type { WalLoad } from '../std/wal-load.ts';

/** The part of the ring's file that a kept segment uses: the header, and one stamped block. */
export const LINK_BYTES = 2 * BLOCK_BYTES;

const OPEN_OPTIONS = { direct: true, priority: 'wal' } as const;

/** Owns the files of kept segments. It removes none that the WAL has created or opened, until that is released. */
export interface SegmentKeeper {
  /** Smaller entries are always written again. */
  readonly entryBytesMin: number;
  isWanted(load: WalLoad): boolean;
  /** Creates an empty, sparse file durably, and returns its id. Undefined if the disk is full. */
  create(sizeBytes: number): Promise<number | undefined>;
  /** Undefined if the file is missing. */
  open(keptId: number, options: OpenOptions): Promise<DiskFile | undefined>;
  release(keptId: number): void;
  /** Recovery needs a file that is missing. Throws to refuse the start, before anything is taken for corrupt. */
  checkMissing(keptId: number, isLast: boolean): void;
}

export class KeptSegmentFile implements DiskFile {
  readonly keptId: number;
  readonly ring: DiskFile;
  /** The size that the ring's file had before it lent any space. */
  readonly ringBytes: number;
  readonly #keeper: SegmentKeeper;
  readonly #file: DiskFile;

  /** Undefined if the kept file is missing. */
  static async open(keeper: SegmentKeeper, keptId: number, ring: DiskFile): Promise<KeptSegmentFile | undefined> {
    const file = await keeper.open(keptId, { ...OPEN_OPTIONS, failsWithoutSpace: true });
    return file && new KeptSegmentFile(keeper, file, { keptId, ring, ringBytes: await ring.size() });
  }

  private constructor(
    keeper: SegmentKeeper,
    file: DiskFile,
    { keptId, ring, ringBytes }: Pick<KeptSegmentFile, 'keptId' | 'ring' | 'ringBytes'>,
  ) {
    this.#keeper = keeper;
    this.#file = file;
    this.keptId = keptId;
    this.ring = ring;
    this.ringBytes = ringBytes;
  }

  get path(): string {
    return this.#file.path;
  }

  /** A flush that waited for space would block the checkpoints that free it, so it takes that of the ring's file. */
  async write(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    if (await writeWithLoan(this.#file, position, buffers, { file: this.ring, floorBytes: LINK_BYTES })) return;
    const waiting = await this.#keeper.open(this.keptId, OPEN_OPTIONS);
    if (waiting === undefined) throw new Error(`${this.path} was removed while the WAL was writing to it`);
    await waiting.write(position, buffers).finally(() => waiting.close());
  }

  read(position: number, length: number): Promise<Uint8Array> {
    return this.#file.read(position, length);
  }

  readInto(position: number, bytes: Uint8Array): Promise<number> {
    return this.#file.readInto(position, bytes);
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  truncate(size: number): Promise<void> {
    return this.#file.truncate(size);
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  async close(): Promise<void> {
    await this.#file.close();
    await this.ring.close();
  }

  /** Call once no recovery can need the segment. The ring's file stays open. */
  async release(): Promise<void> {
    await this.#file.close();
    this.#keeper.release(this.keptId);
  }
}
