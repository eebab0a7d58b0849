/** Resources shared by all partitions of a broker. */

import { LRUCache } from 'lru-cache';
import type { Disk } from '../../../std/disk.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import { PromiseCache } from '../../../std/promise-cache.ts';
import { Semaphore } from '../../../std/semaphore.ts';
import { budgetsOf, type WorkBudgets } from '../../../std/work-budgets.ts';
import { KeptFiles } from '../kept/kept-files.ts';
import type { AbortBlock, BlockLink } from '../transactions/abort-block.ts';
import { CatchUpPace } from './catch-up-pace.ts';
import { FilePool } from './file-pool.ts';
import { PagePool, type PagePoolMachine } from './page-pool.ts';
import type { PartitionDamageError } from './partition-damage-error.ts';
import { Bookmarks } from './read-ahead.ts';
import { TailCache } from './tail-cache.ts';

/** Well below the descriptor limit. With more active partitions than this, every write opens and closes a file. */
const FILES_MAX = 2_048;
/**
 * About as much as a disk writes in a few milliseconds. WAL flushes queue behind the syncs of partition files, and
 * simultaneous checkpoints would stall them for about 100 ms.
 */
const SYNCING_BYTES_MAX = 4 * 1024 * 1024;
const INDEX_BYTES_MAX = 16 * 1024 * 1024;
/** About 2 kB each. A consumer of year-old records needs four at a time for each partition. */
export const ABORT_BLOCKS_MAX = 4_096;

export interface PartitionResources {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly budgets: WorkBudgets;
  readonly tail: TailCache;
  /** For the file reads of consumers and the scrub. */
  readonly readPages: PagePool;
  readonly bookmarks: Bookmarks;
  readonly files: FilePool;
  readonly kept: KeptFiles;
  readonly syncs: Semaphore;
  readonly indexes: LRUCache<string, Uint8Array>;
  readonly abortBlocks: PromiseCache<BlockLink, AbortBlock | undefined>;
  /** The integer timestamp for commands and appended records. Briefly undefined while the time is uncertain. */
  readonly stampMs: () => number | undefined;
  /** Stops the broker after a failed write or fsync. */
  readonly onFailure: (error: Error) => void;
  /** Reports corruption that a read found in this directory. */
  readonly onDamage: (error: PartitionDamageError, directory: string) => void;
  /** A snapshot transfer is aborted if it would leave less free space than this. */
  readonly catchUpFreeBytesMin: number;
  readonly catchUpPace: CatchUpPace;
  /** The unfinished copies on this broker. Each has reserved the disk space that it still needs. */
  readonly partialCopies: Set<{ readonly missingBytes: number }>;
  /** Calls back once the data directory's copy of the checkpoints has the durable ones. */
  readonly whenCopied: (done: () => void) => void;
  /** Stores the log starts outside the WAL. */
  readonly deletions: { writeSoon(): void; write(): Promise<void> };
}

export interface PartitionResourceOptions extends PagePoolMachine {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly stampMs: () => number | undefined;
  readonly onFailure: (error: Error) => void;
  readonly onDamage: (error: PartitionDamageError, directory: string) => void;
  readonly budgets?: WorkBudgets | undefined;
  readonly whenCopied: PartitionResources['whenCopied'];
  readonly deletions: PartitionResources['deletions'];
  /** The tail cache's budget. */
  readonly tailBytesMax?: number;
  /** How much memory is kept for further reads of files. */
  readonly readPageBytesMax?: number;
  readonly catchUpFreeBytesMin: number;
  /** leader.replication.throttled.rate */
  readonly catchUpBytesPerSecond?: () => number;
  /** Open segment files. */
  readonly filesMax?: number;
  /** Absent if no WAL keeps segments. */
  readonly kept?: KeptFiles;
}

export function createPartitionResources(options: PartitionResourceOptions): PartitionResources {
  const { disk, clock, timers, stampMs, onFailure, onDamage } = options;
  return {
    disk,
    clock,
    timers,
    stampMs,
    onFailure,
    onDamage,
    budgets: budgetsOf(options),
    catchUpFreeBytesMin: options.catchUpFreeBytesMin,
    partialCopies: new Set(),
    whenCopied: options.whenCopied,
    deletions: options.deletions,
    tail: new TailCache(options.tailBytesMax ?? 64 * 1024 * 1024, options),
    readPages: new PagePool(options.readPageBytesMax ?? 16 * 1024 * 1024, options),
    bookmarks: new Bookmarks(timers),
    files: new FilePool(disk, options.filesMax ?? FILES_MAX, onFailure),
    kept: options.kept ?? new KeptFiles(disk, onFailure),
    catchUpPace: new CatchUpPace({ clock, timers }, options.catchUpBytesPerSecond ?? (() => Number.POSITIVE_INFINITY)),
    syncs: new Semaphore(SYNCING_BYTES_MAX),
    abortBlocks: new PromiseCache(ABORT_BLOCKS_MAX),
    indexes: new LRUCache({ maxSize: INDEX_BYTES_MAX, sizeCalculation: ({ length }) => Math.max(length, 1) }),
  };
}
