/**
 * Compacts one replica by writing the surviving records to new files that replace the old ones. Appends, reads and
 * retention continue meanwhile. A checkpoint references either a segment's old files or its new ones, never a mixture.
 * A task takes one pass for each filling of the key table, and a checkpoint keeps the passes that are finished.
 *
 * Aborted records and transaction markers are removed, and aborted records supersede nothing. Compaction stays below
 * the last stable offset, where every transaction is decided. A marker that carries a block of aborted transactions
 * stays as long as a tombstone would, because other replicas and the backup may still have their records.
 *
 * The result depends only on the log, `to`, `removeTo` and `rules`. A small key table only causes more passes.
 *
 * Segments whose new files do not fit on the disk are skipped, so that the others still free their space. The task then
 * remains unfinished.
 */

import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { assert } from '../../../std/assert.ts';
import type { Timers } from '../../../std/environment.ts';
import type { Pace } from '../../../std/pace.ts';
import { PromiseCache } from '../../../std/promise-cache.ts';
import type { WorkBudgets } from '../../../std/work-budgets.ts';
import { fillerBatch } from '../log/filler-batch.ts';
import type { LogSegment } from '../log/log-segment.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import {
  storedBaseOffset,
  storedIsControl,
  storedLeaderEpoch,
  storedNextOffset,
  storedRecordCount,
  storedSizeBytes,
} from '../log/stored-batch.ts';
import { blockIn } from '../transactions/abort-block.ts';
import { AbortLookup } from '../transactions/abort-lookup.ts';
import type { AbortedRecords } from '../transactions/aborted-records.ts';
import type { AbortedTransactions } from '../transactions/aborted-transactions.ts';
import { type CleaningRoom, missingBytes } from './cleaning-room.ts';
import type { CompactionRules } from './compaction-state.ts';
import { eachKey, filterBatch, type MaybeYield } from './filter-batch.ts';
import { KeyTable } from './key-table.ts';
import { isExpired, ReplacementSegments } from './replacement-segments.ts';

/** Records to process before yielding to the event loop. In a new table, each may cost a page fault. */
const RECORDS_AT_A_TIME = 32;
/** A pass reads in order, so it needs few blocks of aborted transactions at a time. */
const ABORT_BLOCKS_MAX = 64;

export interface CleaningTask {
  /** Below this offset, only the last record of each key is kept. */
  readonly to: number;
  /** Below this offset, tombstones are removed too. */
  readonly removeTo: number;
  readonly rules: CompactionRules;
  /** This replica is already compacted below this offset. */
  readonly doneTo: number;
  readonly aborted: AbortedTransactions;
}

export interface CleaningCounters {
  /** New records are read twice: to fill the key table, and to rewrite them. */
  readBytes: number;
  removedBytes: number;
}

export interface CleaningTools {
  readonly timers: Timers;
  readonly pace: Pace;
  /** log.cleaner.dedupe.buffer.size */
  readonly tableBytes: number;
  readonly budgets: WorkBudgets;
  readonly counters: CleaningCounters;
  /** Bytes charged to the throttle per record, on top of its size. */
  recordPriceBytes(): number;
  /** A hash secret for one key table. */
  newSecret(): Uint8Array;
  isStopped(): boolean;
  room(): Promise<CleaningRoom>;
  /** Requests a checkpoint, after which replaced files are removed. */
  checkpoint(): void;
  /** Called after each read, with an offset between the task's `doneTo` and `to` that says how far it has come. */
  onProgress(offset: number): void;
}

export type CleaningOutcome =
  | { readonly kind: 'done' }
  /** The replica is compacted below `to`, and needs another pass. */
  | { readonly kind: 'passed'; readonly to: number }
  /** The log was closed or changed. */
  | { readonly kind: 'interrupted' }
  /** Another attempt is useless until {@link CleaningRoom.temporaryBytes} reaches `neededBytes`. */
  | { readonly kind: 'noRoom'; readonly neededBytes: number; readonly missingBytes: number };

const DONE: CleaningOutcome = { kind: 'done' };
const INTERRUPTED: CleaningOutcome = { kind: 'interrupted' };

/** Makes the task's next pass. Rejects with a PartitionDamageError on corruption. */
export async function cleanLog(log: SegmentedLog, task: CleaningTask, tools: CleaningTools): Promise<CleaningOutcome> {
  log.sealBelow(task.to);
  await log.writeOutNow();
  const cleaner = new LogCleaning(log, task, tools);
  const pass = await cleaner.fill(task.doneTo);
  if (pass === undefined) return INTERRUPTED;
  const outcome = await cleaner.rewrite(pass);
  if (outcome.kind !== 'done' || pass.to >= task.to) return outcome;
  tools.budgets.filled('keyTable');
  return { kind: 'passed', to: pass.to };
}

/** `table` maps each key seen in this pass to its last offset below `to`. */
interface Pass {
  readonly table: KeyTable;
  readonly to: number;
}

/** The result of filtering a group of segments. */
interface Filtered {
  readonly sizeBytes: number;
  readonly isChanged: boolean;
  readonly isCommitted: boolean;
}

/** `aborted` covers the batches in `bytes`. Return false to stop. */
type Visit = (bytes: Uint8Array, at: number, aborted: AbortedRecords) => Promise<boolean>;

class LogCleaning {
  readonly #log: SegmentedLog;
  readonly #task: CleaningTask;
  readonly #tools: CleaningTools;
  readonly #aborts: AbortLookup;
  #records = 0;
  /** See {@link CleaningTools.onProgress}. */
  #progressAt: (readOffset: number) => number = () => this.#task.doneTo;
  /** The first batch kept because it is unreadable. It may hold values that later tombstones delete. */
  #unreadableOffset = Number.POSITIVE_INFINITY;

  constructor(log: SegmentedLog, task: CleaningTask, tools: CleaningTools) {
    this.#log = log;
    this.#task = task;
    this.#tools = tools;
    this.#aborts = new AbortLookup({
      log,
      cache: new PromiseCache(ABORT_BLOCKS_MAX),
      readBatch: (offset) => (log.isClosed || offset < log.localStartOffset ? undefined : log.read(offset, 1, true)),
    });
  }

  /** Fills a key table, starting at `from`, until it is full. Undefined if the log changed. */
  async fill(from: number): Promise<Pass | undefined> {
    const { to } = this.#task;
    for (let bytes = this.#tools.tableBytes; ; bytes *= 2) {
      const table = new KeyTable(bytes, to - from, this.#tools.newSecret());
      let end = to;
      const put = (key: Uint8Array, offset: number): boolean => offset < from || offset >= to || table.put(key, offset);
      const isRead = await this.#eachBatch(from, to, async (batch, at, aborted) => {
        if (aborted.has(batch, at)) return true;
        const isTaken = await eachKey(batch, at, put, this.#rest);
        if (!isTaken) end = storedBaseOffset(batch, at);
        return isTaken;
      });
      if (!isRead) return undefined;
      // If not even the first batch fitted, retry with a larger table.
      if (end > from || from >= to) return { table, to: end };
    }
  }

  /** Rewrites the segments without superseded records and without tombstones below `removeTo`. */
  async rewrite(pass: Pass): Promise<CleaningOutcome> {
    let outcome = DONE;
    const { doneTo } = this.#task;
    const { startOffset } = this.#log;
    const shareAt = (offset: number): number =>
      Math.min(1, Math.max(0, offset - startOffset) / (pass.to - startOffset || 1));
    this.#progressAt = (offset) => doneTo + (pass.to - doneTo) * shareAt(offset);
    const segments = this.#log.segments.filter(({ baseOffset }) => baseOffset < pass.to);
    while (segments.length > 0) {
      const { segmentBytes } = this.#log.settings;
      const room = await this.#roomFor(Math.min(segmentBytes, sizeOf(segments)));
      const group = segments.splice(0, groupLength(segments, Math.min(segmentBytes, room.temporaryBytes)));
      const result = await this.#rewriteGroup(group, pass, room);
      if (result.kind === 'interrupted') return result;
      if (result.kind === 'noRoom' && (outcome.kind !== 'noRoom' || result.neededBytes < outcome.neededBytes)) {
        outcome = result;
      }
    }
    return outcome;
  }

  /** If space is short, first waits for previously replaced files to be removed. */
  async #roomFor(wantedBytes: number): Promise<CleaningRoom> {
    const room = await this.#tools.room();
    if (room.temporaryBytes >= wantedBytes) return room;
    await this.#log.droppedFilesRemoved();
    return this.#tools.room();
  }

  async #rewriteGroup(group: readonly LogSegment[], pass: Pass, room: CleaningRoom): Promise<CleaningOutcome> {
    assert(group.at(-1)!.isSealed, 'Only closed segments are compacted');
    const oldBytes = sizeOf(group);
    if (group.length === 1) {
      const isChanged = await this.#wouldChange(group[0]!, pass);
      if (isChanged !== true) return isChanged === undefined ? INTERRUPTED : DONE;
    }
    // Measuring first costs a second read, and saves writing a file that may not fit.
    for (let isWritten = oldBytes <= room.temporaryBytes; ; isWritten = true) {
      const filtered = await this.#filterGroup(group, pass, isWritten);
      if (filtered === undefined) return INTERRUPTED;
      const { sizeBytes, isChanged, isCommitted } = filtered;
      if (isCommitted) {
        this.#tools.counters.removedBytes += Math.max(0, oldBytes - sizeBytes);
        this.#tools.checkpoint();
      }
      if (isCommitted || !isChanged) return DONE;
      const now = await this.#tools.room();
      const missing = missingBytes(now, { oldBytes, newBytes: sizeBytes, unwrittenBytes: sizeBytes });
      if (missing > 0) return { kind: 'noRoom', neededBytes: now.temporaryBytes + missing, missingBytes: missing };
      if (isWritten) return INTERRUPTED;
    }
  }

  /** Reads up to the first record that the pass removes. Undefined if the log changed. */
  async #wouldChange(segment: LogSegment, pass: Pass): Promise<boolean | undefined> {
    let isChanged = false;
    const isRead = await this.#eachBatchOf(segment, segment.baseOffset, async (bytes, at, aborted) => {
      isChanged = losesRecords(await this.#filter(bytes, at, aborted, pass), bytes, at);
      return !isChanged && storedNextOffset(bytes, at) < pass.to;
    });
    return isRead ? isChanged : undefined;
  }

  /** If space runs out, removes the new files and only measures the rest. Undefined if the log changed. */
  async #filterGroup(group: readonly LogSegment[], pass: Pass, isWritten: boolean): Promise<Filtered | undefined> {
    const oldBytes = sizeOf(group);
    let output = isWritten ? new ReplacementSegments(this.#log, group, pass.to) : undefined;
    let sizeBytes = 0;
    let isChanged = false;
    let isInLog = true;
    const write = async (): Promise<void> => {
      if (output === undefined) return;
      const rewrite = { oldBytes, newBytes: sizeBytes, unwrittenBytes: output.unwrittenBytes };
      if (missingBytes(await this.#tools.room(), rewrite) === 0) isInLog = await output.write();
      else {
        await output.discard();
        output = undefined;
      }
    };
    const visit: Visit = async (bytes, at, aborted) => {
      const kept = await this.#filter(bytes, at, aborted, pass);
      isChanged ||= losesRecords(kept, bytes, at);
      for (const batch of [kept, this.#fillerAfter(kept, bytes, at)]) {
        if (batch === undefined) continue;
        sizeBytes += batch.length;
        output?.add(batch);
      }
      if ((output?.unwrittenBytes ?? 0) >= this.#tools.budgets.cleanerReadBytes) await write();
      return isInLog;
    };
    try {
      let unread = group.length;
      for (const segment of group) {
        if (!(await this.#eachBatchOf(segment, segment.baseOffset, visit)) || !isInLog) break;
        unread--;
      }
      if (isExpired(this.#log, group.at(-1)!)) return { sizeBytes, isChanged: false, isCommitted: false };
      if (unread > 0) return undefined;
      await write();
      if (output === undefined) return { sizeBytes, isChanged, isCommitted: false };
      return (await output.commit()) ? { sizeBytes, isChanged, isCommitted: true } : undefined;
    } finally {
      await output?.discard();
    }
  }

  /** Returns undefined if the whole batch is removed. */
  async #filter(
    bytes: Uint8Array,
    at: number,
    aborted: AbortedRecords,
    { table, to }: Pass,
  ): Promise<Uint8Array | undefined> {
    if (storedBaseOffset(bytes, at) >= to) return bytes.subarray(at, at + storedSizeBytes(bytes, at));
    const { removeTo, rules } = this.#task;
    const keeps = (key: Uint8Array, offset: number, isTombstone: boolean): boolean => {
      if (offset >= to) return true;
      const isSpent = isTombstone && offset < Math.min(removeTo, this.#unreadableOffset);
      return !isSpent && table.lastOffset(key) <= offset;
    };
    const onUnreadable = (): void => {
      this.#unreadableOffset = Math.min(this.#unreadableOffset, storedBaseOffset(bytes, at));
    };
    const isWithdrawn = storedIsControl(bytes, at) ? !this.#keepsMarker(bytes, at) : aborted.has(bytes, at);
    return isWithdrawn && storedNextOffset(bytes, at) <= to
      ? undefined
      : filterBatch(bytes, at, keeps, this.#rest, rules, onUnreadable);
  }

  #keepsMarker(bytes: Uint8Array, at: number): boolean {
    if (this.#holdsEnd(bytes, at)) return true;
    return storedBaseOffset(bytes, at) >= this.#task.removeTo && blockIn(RecordBatch.at(bytes, at)!) !== undefined;
  }

  /** Under rules 2, `to` may be the log end. Some batch must end there, or consumers would never reach it. */
  #holdsEnd(bytes: Uint8Array, at: number): boolean {
    return this.#task.rules === 2 && storedNextOffset(bytes, at) === this.#task.to;
  }

  #fillerAfter(kept: Uint8Array | undefined, bytes: Uint8Array, at: number): Uint8Array | undefined {
    const { to } = this.#task;
    if (!this.#holdsEnd(bytes, at) || (kept !== undefined && storedNextOffset(kept, 0) === to)) return undefined;
    return fillerBatch(to - 1, to, storedLeaderEpoch(bytes, at));
  }

  /** Calls `visit` for the batches in [from, to) until it returns false. Resolves to false if the log changed. */
  async #eachBatch(from: number, to: number, visit: Visit): Promise<boolean> {
    let isWanted = true;
    for (const segment of [...this.#log.segments]) {
      if (!isWanted || segment.baseOffset >= to) return true;
      if (segment.nextOffset <= from) continue;
      const isRead = await this.#eachBatchOf(
        segment,
        Math.max(from, segment.baseOffset),
        async (bytes, at, aborted) => {
          isWanted &&= storedBaseOffset(bytes, at) < to && (await visit(bytes, at, aborted));
          return isWanted;
        },
      );
      if (!isRead) return false;
    }
    return true;
  }

  /** Skips what retention deletes meanwhile. Resolves to false if the segment was replaced or the cleaner stopped. */
  async #eachBatchOf(segment: LogSegment, from: number, visit: Visit): Promise<boolean> {
    const log = this.#log;
    for (let offset = from; offset < segment.nextOffset;) {
      if (this.#tools.isStopped() || log.isClosed) return false;
      const { budgets } = this.#tools;
      const read = segment.isDropped
        ? undefined
        : await log.readFile(segment, offset, budgets.cleanerReadBytes, segment.sizeBytes);
      if (read === undefined) return isExpired(log, segment);
      if (read.nextOffset < segment.nextOffset) budgets.filled('cleanerReadBytes');
      this.#tools.onProgress(this.#progressAt(read.nextOffset));
      const { bytes } = read;
      this.#tools.counters.readBytes += bytes.length;
      await this.#tools.pace.take(bytes.length);
      const aborted = await this.#aborts.within(this.#task.aborted, offset, read.nextOffset);
      if (aborted === undefined) return isExpired(log, segment);
      for (let at = 0; at < bytes.length; at += storedSizeBytes(bytes, at)) {
        if (!(await visit(bytes, at, aborted))) return true;
      }
      offset = read.nextOffset;
    }
    return true;
  }

  readonly #rest: MaybeYield = (records = 1) => {
    this.#records += records;
    return this.#records < RECORDS_AT_A_TIME ? undefined : this.#pause();
  };

  async #pause(): Promise<void> {
    const records = this.#records;
    this.#records = 0;
    await this.#tools.pace.take(records * this.#tools.recordPriceBytes());
    await new Promise<void>((resolve) => this.#tools.timers.soon(resolve));
  }
}

function losesRecords(kept: Uint8Array | undefined, bytes: Uint8Array, at: number): boolean {
  return kept === undefined || storedRecordCount(kept, 0) !== storedRecordCount(bytes, at);
}

function sizeOf(segments: readonly LogSegment[]): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** How many of the first segments are rewritten together: at least one. */
function groupLength(segments: readonly LogSegment[], bytesMax: number): number {
  const { offsetLimit } = segments[0]!;
  let sizeBytes = 0;
  const end = segments.findIndex((segment) => {
    sizeBytes += segment.sizeBytes;
    return sizeBytes > bytesMax || segment.nextOffset > offsetLimit;
  });
  return end === -1 ? segments.length : Math.max(1, end);
}
