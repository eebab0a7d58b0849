/**
 * A broker's write-ahead log. Every change to every replica becomes a frame in one sequence, and one flush makes many
 * frames durable. The layout is in frame.ts and flush-block.ts (docs/internals/wal-format.md), group commit in
 * flusher.ts, startup in recovery.ts, and segment reuse in reclaimer.ts.
 */
import { assert, InvariantError } from '../std/assert.ts';
import { type LogIndex, type Lsn, logIndex, type ReplicaId, type Term } from '../std/brands.ts';
import type { Disk } from '../std/disk.ts';
import { BLOCK_BYTES } from '../std/disk.ts';
import type { Clock, Timers } from '../std/environment.ts';
import { Histogram, SIZE_BOUNDS_BYTES } from '../std/histogram.ts';
import type { KeptPlace } from '../std/kept-place.ts';
import { type Log, SILENT_LOG } from '../std/log.ts';
import { EntryCache } from './entry-cache.ts';
import { Flusher } from './flusher.ts';
import { CHECKPOINT_FLAG, FRAME_KIND, type FrameKind, HARD_STATE_BYTES, writeHardState } from './frame.ts';
import { FrameReader } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';
import type { SegmentKeeper } from './kept-segment.ts';
import { SEGMENT_BYTES_MAX, writeU53 } from './layout.ts';
import { obtainSegmentFile } from './obtain-segment-file.ts';
import { Reclaimer } from './reclaimer.ts';
import type { RecoveredEntries } from './recovered-entries.ts';
import { type Recovered, recover } from './recovery.ts';
import { ReplicaLog } from './replica-log.ts';
import type {
  Checkpoint,
  DamageError,
  Entry,
  HardState,
  RecoveredReplica,
  ReplicaStorage,
  WalStats,
} from './replica-storage.ts';
import { Segment, type SegmentChain, STORE_ID_BYTES } from './segment.ts';
import { SegmentAllocator } from './segment-allocator.ts';
import { SegmentFiles } from './segment-files.ts';
import { SegmentMemory } from './segment-memory.ts';
import { SegmentSize } from './segment-size.ts';
import { SegmentTurns, type TurnTimes } from './segment-turns.ts';
import { Stamps } from './stamp.ts';
import { type EncodedTable, encodeTable } from './table-row.ts';
import { takeUnflushedEntries, type UnflushedEntries } from './unflushed-entries.ts';

const DEFAULT_SEGMENT_BYTES = 32 * 1024 * 1024;
const DEFAULT_BYTES_LIMIT = 256 * 1024 * 1024;
export const DEFAULT_CACHE_BYTES = 32 * 1024 * 1024;
const DEFAULT_IDLE_MS = 100;
const FLUSH_BYTES_MAX = 4 * 1024 * 1024;
const REASON_CHARACTERS_MAX = 500;
/** One segment is written, one is ready, one is being released, one holds the rest. */
export const SEGMENTS_MIN = 4;
/**
 * A release waits for the flushes before it, so a follower with a backlog needs its next files sooner than it can free them.
 * Without spare ones, it would fill a new file with zeros for every other segment.
 */
const KEPT_SPARE_FILES = 3;

export interface WalOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Holds nothing but the WAL; relative to `disk`. */
  readonly directory: string;
  /** 16 random bytes, made when the store was formatted. Segments of another store are refused. */
  readonly storeId: Uint8Array;
  readonly log?: Log;
  readonly segmentBytes?: number;
  /** The size of a new WAL's first segment, in whole blocks. */
  readonly firstSegmentBytes?: number;
  /** The LSN of a new WAL's first frame. Defaults to 1. */
  readonly firstLsn?: number;
  /** The size that the WAL keeps to by reusing segments. It bounds the restart time. */
  readonly bytesLimit?: number;
  /** Memory for the recent tail of all replicas. */
  readonly cacheBytes?: number;
  /** After this long, an idle WAL writes an empty flush to prove that the last one was synced. */
  readonly idleMs?: number;
  /** How long another volume of the broker has been stalled. That counts like a flush that waits. */
  readonly otherStallMs?: (() => number) | undefined;
  /** Gets the last LSN of an intact WAL (0 if empty) before anything is appended. May throw to reject the WAL. */
  readonly check?: (lastLsn: number) => void;
  /** Without it, no segment is kept, and a segment ends only when it is full. */
  readonly keeping?: TurnTimes & { readonly keeper: SegmentKeeper };
}

/** All replicas of a broker in one segmented log. Made by {@link Wal.open}. */
export class Wal implements ReplicaStorage {
  readonly recovered: readonly RecoveredReplica[];
  readonly storeDamage: string | undefined;
  readonly stats: WalStats;
  onFlushed: (flushedLsn: Lsn) => void = () => undefined;
  onFailure: (error: Error) => void = () => undefined;
  onPressure: (replicas: readonly ReplicaId[]) => void = () => undefined;
  /** Fatal until the driver installs a handler that can replace the entry. */
  onDamage: (replicaId: ReplicaId, index: LogIndex, error: DamageError) => void = (_replica, _index, error) =>
    this.#fail(error);

  readonly #logs: Map<number, ReplicaLog>;
  readonly #cache: EntryCache;
  /** Until {@link endReplay}. */
  readonly #recoveredEntries: RecoveredEntries;
  readonly #flusher: Flusher;
  readonly #writer: FrameWriter;
  readonly #reader: FrameReader;
  readonly #reclaimer: Reclaimer;
  readonly #allocator: SegmentAllocator;
  readonly #turns: SegmentTurns | undefined;
  readonly #files: SegmentFiles;
  readonly #chain: SegmentChain;
  readonly #segmentBytes: number;
  readonly #otherStallMs: (() => number) | undefined;
  /** The replica table for the segment being started. */
  #table: EncodedTable;
  /** The LSN of the last moved entries, and the reads that wait for their flush, in order. */
  #movedLsn = 0;
  readonly #moveWaiters: { readonly lsn: number; readonly resolve: () => void }[] = [];
  #closed = false;

  /**
   * Recovers the WAL and rewrites the part that may be unsynced. Rejects if the directory belongs to another store, was
   * written by a newer version, or is not writable.
   */
  static async open(options: WalOptions): Promise<Wal> {
    const segmentBytes = options.segmentBytes ?? DEFAULT_SEGMENT_BYTES;
    assert(options.storeId.length === STORE_ID_BYTES, 'A store id has 16 bytes');
    assert(
      segmentBytes % BLOCK_BYTES === 0 && segmentBytes <= SEGMENT_BYTES_MAX,
      'A segment has up to 65536 blocks of 4 KiB',
    );
    const log = options.log ?? SILENT_LOG;
    const stamps = new Stamps(options.storeId);
    const keeper = options.keeping?.keeper;
    const files = new SegmentFiles(options.disk, options.directory, segmentBytes, keeper);
    const memory = new SegmentMemory(options.disk);
    const recovery = await recover({ files, storeId: options.storeId, stamps, log, memory, keeper });
    if (recovery.storeDamage === undefined) options.check?.(recovery.nextLsn - 1);
    const size = new SegmentSize(segmentBytes, Math.min(FLUSH_BYTES_MAX, segmentBytes / 4));
    const unflushed = takeUnflushedEntries(recovery);
    const isNew = files.count === 0;
    if (files.free === 0 && !isNew) await obtainSegmentFile(files, recovery);
    const table = encodeTable(recovery.logs.values(), recovery.storeDamage);
    const sizeBytes = isNew
      ? (options.firstSegmentBytes ?? segmentBytes)
      : size.fitting(table.frames + unflushed.frames, table.sizeBytes + unflushed.sizeBytes, 0);
    const header = { storeId: options.storeId, sequence: recovery.nextSequence, continues: recovery.continues };
    if (sizeBytes === segmentBytes && files.free === 0) await files.create();
    const file = await (sizeBytes === segmentBytes ? files.begin(header) : files.beginOfSize({ ...header, sizeBytes }));
    const first = new Segment(recovery.nextSequence, sizeBytes, file);
    const wal = new Wal(options, { size, log, stamps, files, recovery, table, first });
    await wal.#remake(unflushed, recovery.unusable);
    return wal;
  }

  private constructor(
    options: WalOptions,
    parts: {
      size: SegmentSize;
      log: Log;
      stamps: Stamps;
      files: SegmentFiles;
      recovery: Recovered;
      table: EncodedTable;
      first: Segment;
    },
  ) {
    const { size, log, stamps, files, recovery, first } = parts;
    const segmentBytes = size.usualBytes;
    const { chain } = recovery;
    const bytesLimit = options.bytesLimit ?? DEFAULT_BYTES_LIMIT;
    const segmentsMax = Math.max(SEGMENTS_MIN, Math.floor(bytesLimit / segmentBytes));
    this.#chain = chain;
    this.#logs = recovery.logs;
    this.#recoveredEntries = recovery.entries;
    this.#cache = new EntryCache(options.cacheBytes ?? DEFAULT_CACHE_BYTES);
    this.#files = files;
    this.#segmentBytes = segmentBytes;
    this.#otherStallMs = options.otherStallMs;
    this.#table = parts.table;
    this.storeDamage = recovery.storeDamage;
    this.recovered = [...recovery.logs.values()].map(describe);
    this.stats = {
      flushes: 0,
      flushedBytes: 0,
      flushedFrames: 0,
      flushMsTotal: 0,
      flushDurationMs: new Histogram(),
      flushSizeBytes: new Histogram(SIZE_BOUNDS_BYTES),
      segments: files.count,
      segmentsReused: 0,
      bytesInUse: 0,
      oversizeBytes: 0,
      bytesLimit,
      liveBytes: 0,
      movedBytes: 0,
      segmentCreationFailures: 0,
    };
    chain.push(first);
    this.#allocator = new SegmentAllocator({
      timers: options.timers,
      files,
      storeId: options.storeId,
      segmentsMax,
      log,
      wantsKept: () => this.#turns?.wantsKept === true,
      onNeed: (mayGrow) => this.#reclaimer.need(mayGrow),
      onCreationFailure: () => {
        this.stats.segmentCreationFailures++;
      },
      onFailure: (error) => this.#fail(error),
    });
    this.#flusher = new Flusher({
      disk: options.disk,
      clock: options.clock,
      timers: options.timers,
      stamps,
      bufferBytes: size.bufferBytes,
      idleMs: options.idleMs ?? DEFAULT_IDLE_MS,
      stats: this.stats,
      firstLsn: recovery.nextLsn > 1 ? recovery.nextLsn : (options.firstLsn ?? 1),
      segment: first,
      roll: (extentBytes) => {
        const sequence = this.#flusher.segment.sequence + 1;
        this.#table = encodeTable(this.#logs.values(), this.storeDamage);
        const sizeBytes = size.fitting(this.#table.frames, this.#table.sizeBytes, extentBytes);
        const file =
          sizeBytes === segmentBytes ? this.#allocator.take(sequence) : this.#allocator.takeOfSize(sequence, sizeBytes);
        const segment = new Segment(sequence, sizeBytes, file, this.#turns?.wantsKept);
        chain.push(segment);
        return segment;
      },
      onRolled: (segment) => {
        this.#writer.table(segment, this.#table);
        this.#reclaimer.rolled();
        this.#turns?.rolled();
        files.spareMax = this.#turns?.wantsKept ? KEPT_SPARE_FILES : 0;
      },
      oldestSequence: () => chain.oldest!.sequence,
      onFlushed: () => this.#flushed(),
      onFailure: (error) => this.#fail(error),
    });
    this.#writer = new FrameWriter(
      this.#flusher,
      segmentBytes,
      options.keeping?.keeper.entryBytesMin ?? Number.POSITIVE_INFINITY,
    );
    this.#turns = options.keeping && this.#createTurns({ ...options, ...options.keeping }, segmentsMax);
    this.#reader = new FrameReader(
      chain,
      stamps,
      () => this.#reclaimer.wake(),
      () => this.#moveSettled(),
    );
    this.#reclaimer = new Reclaimer({
      chain,
      files,
      segmentBytes,
      segmentsMax,
      stats: this.stats,
      flusher: this.#flusher,
      allocator: this.#allocator,
      readLive: (replica, from, to, maxBytes) =>
        this.#cache.read(replica.replicaId, from, to, maxBytes) ??
        this.#recoveredEntries.read(replica, from, to, maxBytes) ??
        this.#reader.read(replica, from, to, maxBytes),
      move: (replica, entries) => {
        this.#writer.entries(FRAME_KIND.movedEntries, replica, entries, 0);
        this.#movedLsn = this.appendedLsn;
      },
      onPressure: (replicas) => this.onPressure(replicas),
      onDamage: (replicaId, index, error) => this.onDamage(replicaId, logIndex(index), error),
      onFailure: (error) => this.#fail(error),
    });
    this.#updateStats();
  }

  #createTurns(options: WalOptions & NonNullable<WalOptions['keeping']>, segmentsMax: number): SegmentTurns {
    const { stats } = this;
    return new SegmentTurns({
      ...options,
      segmentsMax,
      totals: () => ({
        bytes: this.#flusher.closedBytes,
        flushMs: stats.flushMsTotal,
        largeBytes: this.#writer.largeBytes,
      }),
      isRingWhole: () => this.#files.total >= segmentsMax,
      isKept: () => this.#flusher.segment.keptId !== undefined,
      tryRoll: () => {
        if (this.#allocator.isReady(this.#flusher.segment.sequence + 1)) this.#flusher.rollEarly();
      },
      markForWipe: () => this.#files.markForWipe(),
    });
  }

  get appendedLsn(): Lsn {
    return this.#flusher.appendedLsn;
  }

  get flushedLsn(): Lsn {
    return this.#flusher.flushedLsn;
  }

  get isReclaiming(): boolean {
    return this.#reclaimer.running;
  }

  /** Appends wait for a segment, and the disk has no room for one. */
  get isWaitingForSpace(): boolean {
    return this.#allocator.isStarved && this.#allocator.isAwaited;
  }

  /** Only unflushed entries can take the cache above its budget. */
  get entryCache(): { readonly bytes: number; readonly budgetBytes: number } {
    return this.#cache;
  }

  createReplica(replicaId: ReplicaId, descriptor: Uint8Array): Lsn {
    assert(!this.#logs.has(replicaId), 'A replica id is never reused');
    // The frame first: it may begin a segment, whose table must not have the replica yet.
    const appended = this.#append(FRAME_KIND.createReplica, replicaId, 0, descriptor);
    this.#logs.set(replicaId, new ReplicaLog(replicaId, descriptor.slice(), this.#chain));
    return appended;
  }

  removeReplica(replicaId: ReplicaId): Lsn {
    const replica = this.#get(replicaId);
    replica.clear();
    this.#logs.delete(replicaId);
    this.#cache.forget(replicaId);
    return this.#append(FRAME_KIND.removeReplica, replicaId);
  }

  setHardState(replicaId: ReplicaId, hardState: HardState): Lsn {
    const replica = this.#get(replicaId);
    const before = replica.hardState;
    assert(hardState.currentTerm >= before.currentTerm, 'The term must not decrease');
    assert(
      hardState.currentTerm > before.currentTerm || before.votedFor === 0 || hardState.votedFor === before.votedFor,
      'A vote never changes within a term',
    );
    replica.hardState = { ...hardState };
    const at = this.#flusher.begin(HARD_STATE_BYTES);
    writeHardState(this.#flusher.buffer.view, at, hardState);
    this.#flusher.end(FRAME_KIND.hardState, replicaId, 0, 0);
    return this.appendedLsn;
  }

  appendEntries(replicaId: ReplicaId, entries: readonly Entry[], commitHint: LogIndex): Lsn {
    const replica = this.#get(replicaId);
    if (entries.length === 0) return this.appendedLsn;
    let expected: number = replica.lastIndex;
    for (const entry of entries) assert(entry.index === ++expected, 'Entries follow the log without a gap');
    this.#writer.entries(FRAME_KIND.entries, replica, entries, commitHint);
    this.#cache.append(replicaId, entries, this.appendedLsn);
    this.#cache.trim(this.flushedLsn);
    return this.appendedLsn;
  }

  noteCommitted(replicaId: ReplicaId, index: LogIndex): Lsn {
    const replica = this.#get(replicaId);
    assert(index <= replica.lastIndex, 'The commit index must be inside the log');
    // Write it even if an entries frame has this hint: that one is in a body, which corruption can destroy.
    replica.commitHint = Math.max(replica.commitHint, index);
    return this.#append(FRAME_KIND.committed, replicaId, index);
  }

  truncate(replicaId: ReplicaId, fromIndex: LogIndex): Lsn {
    const replica = this.#get(replicaId);
    replica.truncate(fromIndex);
    this.#cache.truncate(replicaId, fromIndex);
    return this.#append(FRAME_KIND.truncate, replicaId, fromIndex);
  }

  setCheckpoint(replicaId: ReplicaId, checkpoint: Checkpoint, options: { resetLog?: boolean } = {}): Lsn {
    const replica = this.#get(replicaId);
    const reset = options.resetLog === true;
    replica.setCheckpoint({ ...checkpoint, payload: checkpoint.payload.slice() }, reset);
    if (reset) this.#cache.forget(replicaId);
    const { payload } = checkpoint;
    const at = this.#flusher.begin(8 + payload.length);
    const { bytes, view } = this.#flusher.buffer;
    writeU53(view, at, checkpoint.term);
    bytes.set(payload, at + 8);
    const flags = reset ? CHECKPOINT_FLAG.resetLog : 0;
    this.#flusher.end(FRAME_KIND.checkpoint, replicaId, checkpoint.index, 0, flags);
    this.#reclaimer.wake();
    return this.appendedLsn;
  }

  repaired(replicaId: ReplicaId): Lsn {
    this.#get(replicaId).damage = undefined;
    return this.#append(FRAME_KIND.repaired, replicaId);
  }

  lose(replicaId: ReplicaId, reason: string): Lsn {
    this.#get(replicaId).lose(reason);
    this.#cache.forget(replicaId);
    const appended = this.#append(FRAME_KIND.lost, replicaId, 0, Buffer.from(reason.slice(0, REASON_CHARACTERS_MAX)));
    this.#reclaimer.wake();
    return appended;
  }

  termAt(replicaId: ReplicaId, index: LogIndex): Term | undefined {
    return this.#get(replicaId).termAt(index);
  }

  firstIndex(replicaId: ReplicaId): LogIndex {
    const replica = this.#get(replicaId);
    return logIndex(Math.min(replica.firstIndex, replica.checkpointIndex + 1));
  }

  lastIndex(replicaId: ReplicaId): LogIndex {
    return this.#get(replicaId).lastIndex;
  }

  readEntries(
    replicaId: ReplicaId,
    from: LogIndex,
    to: LogIndex,
    maxBytes: number,
  ): readonly Entry[] | Promise<readonly Entry[]> {
    const replica = this.#get(replicaId);
    assert(from >= replica.firstIndex && from <= to && to <= replica.lastIndex, 'Entries are read inside the log');
    const cached = this.#cache.read(replicaId, from, to, maxBytes);
    if (cached !== undefined) {
      const last = cached[cached.length - 1]!;
      const agrees = cached[0]!.term === replica.termAt(from) && last.term === replica.termAt(last.index);
      assert(agrees, 'The cache agrees with the log');
      return cached;
    }
    const recovered = this.#recoveredEntries.read(replica, from, to, maxBytes);
    if (recovered !== undefined) return recovered;
    // Cached entries may be unflushed, so read only the earlier ones from disk.
    const cachedFrom = this.#cache.firstIndex(replicaId) ?? Number.POSITIVE_INFINITY;
    const end = cachedFrom > from ? Math.min(to, cachedFrom - 1) : to;
    return this.#reader.read(replica, from, end, maxBytes);
  }

  keptPlace(replicaId: ReplicaId, index: LogIndex): KeptPlace | undefined {
    const replica = this.#get(replicaId);
    const [sequence, position] = [replica.sequenceAt(index), replica.positionAt(index)];
    // A moved entry has its new location before its bytes are there.
    if (!this.#flusher.hasFlushed(sequence, position)) return undefined;
    const segment = this.#chain.get(sequence);
    return segment && this.#writer.keptPlace(segment, position, replica.payloadBytesAt(index));
  }

  evictEntries(replicaId: ReplicaId, index: LogIndex): void {
    this.#cache.evict(replicaId, index, this.flushedLsn);
  }

  /** Resolves when everything that was moved is flushed; undefined if it is. */
  #moveSettled(): Promise<void> | undefined {
    const lsn = this.#movedLsn;
    if (lsn <= this.flushedLsn) return undefined;
    this.flush();
    return new Promise((resolve) => this.#moveWaiters.push({ lsn, resolve }));
  }

  hold(replicaId: ReplicaId, holder: string, fromIndex: LogIndex): void {
    this.#get(replicaId).hold(holder, fromIndex);
  }

  release(replicaId: ReplicaId, holder: string): void {
    this.#logs.get(replicaId)?.release(holder);
    this.#reclaimer.wake();
  }

  endReplay(): void {
    this.#recoveredEntries.clear();
  }

  flush(): void {
    this.#flusher.flush();
  }

  flushEmpty(): void {
    this.#flusher.flushEmpty();
  }

  oldestFlushWaitMs(): number {
    return Math.max(this.#flusher.oldestFlushWaitMs(), this.#otherStallMs?.() ?? 0);
  }

  pinnedBytes(replicaId: ReplicaId): number {
    return this.#get(replicaId).liveBytes;
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#reclaimer.stop();
    this.#turns?.stop();
    await this.#flusher.close();
    await this.#allocator.close();
    await this.#files.close();
    for (const segment of this.#chain.all) await segment.file?.close();
  }

  #get(replicaId: ReplicaId): ReplicaLog {
    const replica = this.#logs.get(replicaId);
    if (replica === undefined) throw new InvariantError(`Replica ${replicaId} is not in the WAL`);
    return replica;
  }

  #append(kind: FrameKind, replicaId: number, index = 0, body?: Uint8Array): Lsn {
    this.#writer.frame(kind, replicaId, index, body);
    return this.appendedLsn;
  }

  /** Writes everything that may be unflushed again, into the new segment, and waits until it is durable. */
  async #remake(unflushed: UnflushedEntries, unusable: Recovered['unusable']): Promise<void> {
    const segment = this.#flusher.segment;
    this.#writer.table(segment, this.#table, () => {
      for (const { replica, run } of unflushed.runs) this.#writer.entries(FRAME_KIND.movedEntries, replica, run, 0);
    });
    const { onFlushed, onFailure } = this;
    const failed = new Promise<never>((_, reject) => {
      this.onFailure = reject;
    });
    const flushed = new Promise<void>((resolve) => {
      this.onFlushed = () => {
        if (this.flushedLsn >= this.appendedLsn) resolve();
      };
    });
    this.flush();
    await Promise.race([flushed, failed]);
    this.onFlushed = onFlushed;
    // Until the new table was durable, these files were the only evidence of the damage.
    for (const { file, sequence } of unusable) await this.#files.putAside(file, sequence);
    // Each start takes a segment: a broker that is restarted again and again must not run out of them.
    if (this.#files.free === 0) await Promise.race([this.#reclaimer.shrink(), failed]);
    this.onFailure = onFailure;
    if (segment.sizeBytes < this.#segmentBytes) this.#allocator.prepareLater(segment.sequence + 1);
    else this.#allocator.prepare(segment.sequence + 1);
    this.#turns?.start();
  }

  #flushed(): void {
    this.#updateStats();
    while (this.#moveWaiters.length > 0 && this.#moveWaiters[0]!.lsn <= this.flushedLsn)
      this.#moveWaiters.shift()!.resolve();
    this.#reclaimer.wake();
    this.onFlushed(this.flushedLsn);
  }

  #fail(error: Error): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#flusher.abandon();
    this.#reclaimer.stop();
    this.#turns?.stop();
    this.onFailure(error);
  }

  #updateStats(): void {
    const { stats } = this;
    const chain = this.#chain;
    stats.segments = this.#files.count;
    stats.bytesInUse = chain.sizeBytes;
    stats.oversizeBytes = Math.max(0, this.#flusher.segment.sizeBytes - this.#segmentBytes);
    stats.liveBytes = chain.liveBytes;
  }
}

function describe(log: ReplicaLog): RecoveredReplica {
  return {
    replicaId: log.replicaId,
    descriptor: log.descriptor,
    hardState: log.hardState,
    checkpoint: log.checkpoint,
    lastIndex: log.lastIndex,
    termRuns: log.termRuns(),
    configurationIndexes: log.configurationIndexes,
    commitHint: logIndex(log.commitHint),
    damage: log.damage,
  };
}
