/** Limits compaction's use of the disk, so that it never pushes a broker below `disk.free.min.bytes`. */

export interface CleaningRoom {
  /** For new files, while the old ones still exist. */
  readonly temporaryBytes: number;
  /** For a partition that is larger afterwards. */
  readonly lastingBytes: number;
}

export interface DiskSpace {
  readonly freeBytes: number;
  /** disk.free.min.bytes */
  readonly freeMinBytes: number;
  /** The broker already rejects records. Compaction may then be the only way to free space. */
  readonly isShort: boolean;
}

export function cleaningRoom({ freeBytes, freeMinBytes, isShort }: DiskSpace): CleaningRoom {
  return {
    temporaryBytes: freeBytes - (isShort ? freeMinBytes / 2 : freeMinBytes),
    lastingBytes: freeBytes - 2 * freeMinBytes,
  };
}

export interface Rewrite {
  readonly oldBytes: number;
  readonly newBytes: number;
  /** The part of the new bytes that is not on the disk yet. */
  readonly unwrittenBytes: number;
}

/** 0 if the rewrite fits. */
export function missingBytes(room: CleaningRoom, { oldBytes, newBytes, unwrittenBytes }: Rewrite): number {
  if (unwrittenBytes === 0) return 0;
  const forGrowth = newBytes > oldBytes ? unwrittenBytes - oldBytes - room.lastingBytes : 0;
  return Math.max(0, unwrittenBytes - room.temporaryBytes, forGrowth);
}
