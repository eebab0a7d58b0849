/**
 * Compacts the files of one replica: what is kept is in new files, which then take the place of the old ones. Appends, readers and retention go on meanwhile. A crash finds either the old files or the new
 * ones in the last checkpoint, never a mixture, and the work begins anew.
 *
 * Of transactions only what was committed is left, without the records that end them: what was aborted covers nothing, and below the last stable offset all are decided.
 *
 * The result depends on the log and on `to` and `removeTo` alone. A table that is too small for all keys only makes for more rounds.
 */
import { assert } from '../../../std/assert.ts';
import type { Timers } from '../../../std/environment.ts';
import type { Pace } from '../../../std/pace.ts';
import { LogSegment } from '../log/log-segment.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import {
  storedBaseOffset,
  storedIsControl,
  storedMaxTimestampMs,
  storedNextOffset,
  storedSizeBytes,
} from '../log/stored-batch.ts';
import type { AbortedRecords } from '../transactions/aborted-records.ts';
import type { AbortedTransactions } from '../transactions/aborted-transactions.ts';
import { eachKey, filterBatch, type Rest } from './filter-batch.ts';
import { KeyTable } from './key-table.ts';

const READ_BYTES = 128 * 1024;
/** Records looked at before others have their turn. In a new table each of them may cost a page fault. */
const RECORDS_AT_A_TIME = 32;

export interface CleaningTask {
  /** Below, only the last record of a key stays. */
  readonly to: number;
  /** Below, records without a value go, too. */
  readonly removeTo: number;
  /** Below, this replica has compacted already. */
  readonly doneTo: number;
  readonly aborted: Pick<AbortedTransactions, 'within'>;
}

export interface CleaningCounters {
  /** Each round reads what may go twice. */
  readBytes: number;
  removedBytes: number;
}

export interface CleaningTools {
  readonly timers: Timers;
  readonly pace: Pace;
  /** log.cleaner.dedupe.buffer.size */
  readonly tableBytes: number;
  readonly counters: CleaningCounters;
  /** What a record counts for the pace beside its size. */
  recordPriceBytes(): number;
  /** For one table. */
  newSecret(): Uint8Array;
  isStopped(): boolean;
}

/** False: the log was closed or changed, and it has to begin anew. Rejects with a PartitionDamageError. */
export async function cleanLog(log: SegmentedLog, task: CleaningTask, tools: CleaningTools): Promise<boolean> {
  log.sealBelow(task.to);
  await log.writeOutNow();
  const cleaner = new LogCleaning(log, task, tools);
  for (let from = task.doneTo; ; ) {
    const round = await cleaner.fill(from);
    if (round === undefined || !(await cleaner.rewrite(round.table, round.to))) return false;
    if (round.to >= task.to) return true;
    from = round.to;
  }
}

/** `aborted`: what is among the bytes. False: no more. */
type Visit = (bytes: Uint8Array, at: number, aborted: AbortedRecords) => Promise<boolean>;

class LogCleaning {
  readonly #log: SegmentedLog;
  readonly #task: CleaningTask;
  readonly #tools: CleaningTools;
  #records = 0;

  constructor(log: SegmentedLog, task: CleaningTask, tools: CleaningTools) {
    this.#log = log;
    this.#task = task;
    this.#tools = tools;
  }

  /** The last offsets of the keys from `from` on, up to where the table is full. */
  async fill(from: number): Promise<{ table: KeyTable; to: number } | undefined> {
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
      // A single batch has more keys than there is room for.
      if (end > from || from >= to) return { table, to: end };
    }
  }

  /** Leaves out what the table says, and whatever `removeTo` lets go. */
  async rewrite(table: KeyTable, to: number): Promise<boolean> {
    for (const group of this.#groups(to)) if (!(await this.#rewriteGroup(group, table, to))) return false;
    return true;
  }

  /** Neighbours that become one segment. */
  #groups(to: number): LogSegment[][] {
    const groups: LogSegment[][] = [];
    let sizeBytes = Number.POSITIVE_INFINITY;
    for (const segment of this.#log.segments) {
      if (segment.baseOffset >= to) break;
      sizeBytes += segment.sizeBytes;
      const first = groups.at(-1)?.[0];
      const isTooLong = first !== undefined && segment.nextOffset > first.offsetLimit;
      if (sizeBytes > this.#log.settings.segmentBytes || isTooLong) {
        groups.push([]);
        sizeBytes = segment.sizeBytes;
      }
      groups.at(-1)!.push(segment);
    }
    return groups;
  }

  async #rewriteGroup(group: readonly LogSegment[], table: KeyTable, to: number): Promise<boolean> {
    const log = this.#log;
    const { removeTo } = this.#task;
    const first = group[0]!;
    const last = group.at(-1)!;
    assert(last.isSealed, 'Only closed segments are compacted');
    const compacted = new LogSegment(log.directory, {
      baseOffset: first.baseOffset,
      createdTimeMs: last.createdTimeMs,
      gapsTo: Math.max(Math.min(to, last.nextOffset), ...group.map(({ gapsTo }) => gapsTo)),
      generation: 1 + Math.max(...group.map(({ generation }) => generation)),
    });
    let isLess = false;
    const keeps = (key: Uint8Array, offset: number, isTombstone: boolean): boolean => {
      if (offset >= to) return true;
      return !(isTombstone && offset < removeTo) && table.lastOffset(key) <= offset;
    };
    let pieces: Uint8Array[] = [];
    const write = (): Promise<boolean> =>
      log.exclusive(async () => {
        if (log.isClosed) return false;
        await log.files.appendToSegment(compacted, pieces);
        for (const { length } of pieces) compacted.writtenBytes += length;
        pieces = [];
        return true;
      });
    const filter = (bytes: Uint8Array, at: number, aborted: AbortedRecords) => {
      if (storedBaseOffset(bytes, at) >= to) return bytes.subarray(at, at + storedSizeBytes(bytes, at));
      const isWithdrawn = storedIsControl(bytes, at) || aborted.has(bytes, at);
      return isWithdrawn && storedNextOffset(bytes, at) <= to ? undefined : filterBatch(bytes, at, keeps, this.#rest);
    };
    const visit: Visit = async (bytes, at, aborted) => {
      const kept = await filter(bytes, at, aborted);
      isLess ||= kept?.length !== storedSizeBytes(bytes, at);
      if (kept === undefined) return true;
      pieces.push(kept);
      const nextOffset = storedNextOffset(kept, 0);
      compacted.didAppend(kept.length, nextOffset, storedMaxTimestampMs(kept, 0), log.settings.indexIntervalBytes);
      return true;
    };
    let isDone = false;
    try {
      // A segment of which nothing is left has a file, too.
      if (!(await write())) return false;
      for (const segment of group) {
        if (!(await this.#eachBatchOf(segment, segment.baseOffset, visit, write))) return false;
      }
      if (!isLess && group.length === 1) return true;
      compacted.nextOffset = last.nextOffset;
      compacted.seal();
      isDone = await log.exclusive(() => Promise.resolve(log.replace(group, compacted)));
      const oldBytes = group.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      if (isDone) this.#tools.counters.removedBytes += oldBytes - compacted.sizeBytes;
      return isDone;
    } finally {
      if (!isDone && !log.isClosed) await log.exclusive(() => log.files.discard(compacted));
    }
  }

  /** Calls `visit` for the batches in [from, to) until it gives false. False: the log changed. */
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

  /** False: the segment left the log meanwhile. */
  async #eachBatchOf(
    segment: LogSegment,
    from: number,
    visit: Visit,
    after: () => Promise<boolean> = () => Promise.resolve(true),
  ): Promise<boolean> {
    const log = this.#log;
    for (let offset = from; offset < segment.nextOffset; ) {
      if (this.#tools.isStopped() || log.isClosed || segment.isDropped) return false;
      const read = await log.readFile(segment, offset, READ_BYTES, segment.sizeBytes);
      if (read === undefined) return false;
      const { bytes } = read;
      this.#tools.counters.readBytes += bytes.length;
      await this.#tools.pace.take(bytes.length);
      const aborted = this.#task.aborted.within(offset, read.nextOffset);
      for (let at = 0; at < bytes.length; at += storedSizeBytes(bytes, at)) {
        if (!(await visit(bytes, at, aborted))) return true;
      }
      if (!(await after())) return false;
      offset = read.nextOffset;
    }
    return true;
  }

  readonly #rest: Rest = () => (++this.#records < RECORDS_AT_A_TIME ? undefined : this.#pause());

  async #pause(): Promise<void> {
    this.#records = 0;
    await this.#tools.pace.take(RECORDS_AT_A_TIME * this.#tools.recordPriceBytes());
    await new Promise<void>((resolve) => this.#tools.timers.soon(resolve));
  }
}
