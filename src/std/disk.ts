/** The unit of atomic persistence: a sector is on disk in its old or its new form. */
export const SECTOR_BYTES = 512;
/** Space is allocated, and direct I/O is aligned, in blocks of this size. */
export const BLOCK_BYTES = 4096;

/**
 * The disk under the WAL and the partition files. Paths are relative to the data directory and use `/`.
 *
 * A resolved operation is visible, but survives a power loss only after {@link DiskFile.sync} (data) or
 * {@link Disk.syncDirectory} (names). Failures reject with a {@link DiskError}. After a failed write or sync, the
 * caller must treat the file as unusable and stop: fsync is never retried.
 */
export interface Disk {
  /**
   * Opens for reading and writing. `exclusive` fails if the file exists. `direct` uses O_DIRECT where available, and
   * needs positions, lengths and buffers aligned to 4 KiB ({@link Disk.allocateAligned}).
   */
  openFile(path: string, options?: OpenOptions): Promise<DiskFile>;
  /** Names in a directory, sorted; empty if it does not exist. */
  list(directory: string): Promise<string[]>;
  /** Makes a directory and its parents. */
  makeDirectory(path: string, options?: Pick<OpenOptions, 'failsWithoutSpace'>): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file; nothing if absent. */
  removeFile(path: string): Promise<void>;
  /** Removes a directory and all in it; nothing if absent. */
  removeDirectory(path: string): Promise<void>;
  /** fsync of a directory: makes creations, renames and removals in it durable. */
  syncDirectory(path: string, options?: Pick<OpenOptions, 'priority'>): Promise<void>;
  /** File size in bytes, or undefined if there is no such file. */
  sizeOf(path: string): Promise<number | undefined>;
  /** Bytes that can still be written to the file system of the data directory, and its total. */
  space(): Promise<{ freeBytes: number; totalBytes: number }>;
  /** Memory fit for direct I/O: 4 KiB aligned, `length` a multiple of 4096. */
  allocateAligned(length: number): Uint8Array;
}

export interface OpenOptions {
  readonly create?: boolean;
  readonly exclusive?: boolean;
  readonly direct?: boolean;
  /** Reject immediately on a full disk. Otherwise an operation may wait for space, as in the broker's RetryingDisk. */
  readonly failsWithoutSpace?: boolean;
  /** `wal` operations run first. `bulk`, the default, leaves at least two threads of the pool free. */
  readonly priority?: 'wal' | 'bulk';
}

export interface DiskFile {
  readonly path: string;
  /** Writes all `buffers` back to back, looping over short writes. They must not change until it settles. */
  write(position: number, buffers: readonly Uint8Array[]): Promise<void>;
  /** Reads up to `length` bytes at `position`; shorter only at the end of the file. */
  read(position: number, length: number): Promise<Uint8Array>;
  /** Returns the bytes read, fewer only at the end of the file. Aligned memory saves a direct file a copy. */
  readInto(position: number, bytes: Uint8Array): Promise<number>;
  /** fdatasync. */
  sync(): Promise<void>;
  truncate(size: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** A disk operation that failed. `code` is the errno name, e.g. ENOSPC or EIO. */
export class DiskError extends Error {
  override name = 'DiskError';
  readonly operation: string;
  readonly path: string;
  readonly code: string;

  constructor(operation: string, path: string, code: string, options?: ErrorOptions) {
    super(`${operation} of ${path} failed: ${code}`, options);
    this.operation = operation;
    this.path = path;
    this.code = code;
  }
}

export function isNoSpace(error: unknown): error is DiskError {
  return error instanceof DiskError && (error.code === 'ENOSPC' || error.code === 'EDQUOT');
}

export function isMissing(error: unknown): error is DiskError {
  return error instanceof DiskError && error.code === 'ENOENT';
}

export async function unlessMissing<Result>(opening: Promise<Result>): Promise<Result | undefined> {
  try {
    return await opening;
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** A bad sector. Readers treat it as corruption. */
export function isUnreadable(error: unknown): error is DiskError {
  return error instanceof DiskError && error.code === 'EIO';
}

/** For a write that is not worth waiting for. False if the disk is full. */
export async function ifThereIsSpace(write: () => Promise<void>): Promise<boolean> {
  try {
    await write();
    return true;
  } catch (error) {
    if (isNoSpace(error)) return false;
    throw error;
  }
}
