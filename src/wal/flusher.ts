/**
 * Group commit. Frames are copied into an open flush. Only one flush (one write and one sync) is in flight, and frames
 * that arrive meanwhile join the next. A flush gets its position when it is opened, so an entry's location is known on
 * append. A failed write or sync is final.
 */
import { assert, InvariantError } from '../std/assert.ts';
import { type Lsn, lsn } from '../std/brands.ts';
import { crc32c } from '../std/crc32c.ts';
import type { Disk } from '../std/disk.ts';
import type { Clock, TimerHandle, Timers } from '../std/environment.ts';
import { FLUSH_FLAG, FlushBuffer, flushExtent } from './flush-block.ts';
import { FRAME_HEADER_BYTES, type FrameKind, frameSeedAt, sealFrame } from './frame.ts';
import { roundUp, SEGMENT_DATA_POSITION } from './layout.ts';
import type { WalStats } from './replica-storage.ts';
import type { Segment } from './segment.ts';
import type { Stamps } from './stamp.ts';

/** For smaller frame bodies, reading them again for the flush's checksum is faster than combining checksums. */
const CHECKSUM_REUSE_BYTES_MIN = 4096;
/** One buffer fills while another is written. A stalled disk may need more for a while. */
const USUAL_BUFFERS = 2;
/** One more is kept for this long after it was last needed. */
const SPARE_BUFFER_MS = 5_000;
/** A buffer above this multiple of the usual size is not kept. */
const IDLE_BUFFER_SIZES_MAX = 2;

export interface FlusherOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly stamps: Stamps;
  /** The maximum size of a flush, unless one frame is larger. */
  readonly bufferBytes: number;
  /** An idle log's last flush is followed by an empty one after this long. */
  readonly idleMs: number;
  readonly stats: WalStats;
  readonly firstLsn: number;
  readonly segment: Segment;
  /** Returns the next segment, with room for its table and a flush of `extentBytes`. */
  readonly roll: (extentBytes: number) => Segment;
  /** Called when a new segment was begun, to append its table first. */
  readonly onRolled: (segment: Segment) => void;
  /** The oldest needed segment, which every flush header records. */
  readonly oldestSequence: () => number;
  readonly onFlushed: () => void;
  readonly onFailure: (error: Error) => void;
}

export class Flusher {
  readonly #options: FlusherOptions;
  #segment: Segment;
  #position = SEGMENT_DATA_POSITION;
  #seed: number;
  #nextLsn: number;
  #open: FlushBuffer | undefined;
  #openedMs = 0;
  readonly #closed: { buffer: FlushBuffer; segment: Segment; openedMs: number }[] = [];
  readonly #idle: FlushBuffer[] = [];
  #spareUntilMs = Number.NEGATIVE_INFINITY;
  /** The current frame's offset in the open flush (−1 if there is none), and its body length. */
  #frameAt = -1;
  #bodyLength = 0;
  #rolling = false;
  #running: Promise<void> | undefined;
  #failed = false;
  #flushedLsn: number;
  #flushedOldestSequence = 0;
  /** Where the last durable flush ends. */
  #flushedSequence = 0;
  #flushedEnd = 0;
  #closedBytes = 0;
  #requestedLsn: number;
  /** The time of the oldest request that waits for a later flush, and of the oldest in the running one. */
  #waitingSinceMs: number | undefined;
  #runningSinceMs: number | undefined;
  #emptyWanted = false;
  #lastWasEmpty = true;
  #idleSinceMs = 0;
  #idleTimer: TimerHandle | undefined;

  constructor(options: FlusherOptions) {
    this.#options = options;
    this.#segment = options.segment;
    this.#seed = options.stamps.seed(options.segment.sequence, 0);
    this.#nextLsn = options.firstLsn;
    this.#flushedLsn = options.firstLsn - 1;
    this.#requestedLsn = options.firstLsn - 1;
  }

  get appendedLsn(): Lsn {
    return lsn(this.#nextLsn - 1);
  }

  get flushedLsn(): Lsn {
    return lsn(this.#flushedLsn);
  }

  /** The oldest needed segment according to a durable flush. Earlier segments may be reused. */
  get flushedOldestSequence(): number {
    return this.#flushedOldestSequence;
  }

  get segment(): Segment {
    return this.#segment;
  }

  /** The free space in the current segment. */
  get roomBytes(): number {
    return this.#segment.sizeBytes - this.#position - (this.#open?.length ?? 0);
  }

  /** The size of all flushes that take no more frames, written or not. */
  get closedBytes(): number {
    return this.#closedBytes;
  }

  /** Whether the frame at this place is durable. */
  hasFlushed(sequence: number, position: number): boolean {
    return sequence < this.#flushedSequence || (sequence === this.#flushedSequence && position < this.#flushedEnd);
  }

  get failed(): boolean {
    return this.#failed;
  }

  /** The flush being filled: where the body of the begun frame is written. */
  get buffer(): FlushBuffer {
    assert(this.#open !== undefined, 'A frame must have been begun');
    return this.#open;
  }

  /** Makes room for a frame; returns where in {@link buffer} its body of `bodyLength` bytes goes. */
  begin(bodyLength: number): number {
    assert(!this.#failed, 'Nothing is appended after a failed flush');
    assert(this.#frameAt < 0, 'One frame is written at a time');
    const frameBytes = FRAME_HEADER_BYTES + bodyLength;
    if (this.#open === undefined || this.#open.length + frameBytes > this.#open.limit) this.#openFor(frameBytes);
    const at = this.buffer.length;
    this.#frameAt = at;
    this.#bodyLength = bodyLength;
    return at + FRAME_HEADER_BYTES;
  }

  /** Call once the body is written. `bodyChecksum` is its CRC-32C. Returns the frame's position in the segment. */
  end(kind: FrameKind, replicaId: number, index: number, count: number, flags = 0, bodyChecksum?: number): number {
    const buffer = this.#open;
    const at = this.#frameAt;
    if (buffer === undefined || at < 0) throw new InvariantError('A frame must have been begun');
    this.#frameAt = -1;
    const position = buffer.position + at;
    const bodyLength = this.#bodyLength;
    const bodyAt = at + FRAME_HEADER_BYTES;
    const reusesChecksum = bodyLength >= CHECKSUM_REUSE_BYTES_MIN;
    const checksum =
      bodyChecksum ?? (reusesChecksum ? crc32c(buffer.bytes.subarray(bodyAt, bodyAt + bodyLength)) : undefined);
    const frameSeed = frameSeedAt(this.#seed, position);
    sealFrame(buffer.bytes, buffer.view, at, bodyLength, frameSeed, kind, flags, replicaId, index, count, checksum);
    buffer.length = bodyAt + bodyLength;
    buffer.frameCount++;
    if (reusesChecksum && checksum !== undefined) buffer.vouch(bodyLength, checksum);
    this.#nextLsn++;
    return position;
  }

  /** The flush being filled completes the table of its segment. */
  markTableComplete(): void {
    this.buffer.flags |= FLUSH_FLAG.completesTable;
  }

  flush(): void {
    const appended = this.#nextLsn - 1;
    if (this.#failed || appended <= this.#requestedLsn) return;
    this.#requestedLsn = appended;
    this.#waitingSinceMs ??= this.#options.clock.monotonicMs();
    if (this.#running === undefined) this.#start();
  }

  /** Writes a flush even without frames, to record on disk that the previous one was synced. */
  flushEmpty(): void {
    if (this.#failed) return;
    this.#emptyWanted = true;
    if (this.#running === undefined) this.#start();
  }

  /** Begins the next segment although this one has room. */
  rollEarly(): void {
    assert(this.#frameAt < 0, 'A segment begins between frames');
    this.#closeOpen();
    this.#roll(0);
    this.flush();
  }

  oldestFlushWaitMs(): number {
    const since = this.#runningSinceMs ?? this.#waitingSinceMs;
    return since === undefined ? 0 : this.#options.clock.monotonicMs() - since;
  }

  /** Nothing is appended or reported flushed from now on. */
  abandon(): void {
    this.#failed = true;
    this.#idleTimer?.cancel();
  }

  /** Flushes what is appended and stops; nothing may be appended meanwhile. */
  async close(): Promise<void> {
    this.#idleTimer?.cancel();
    this.flush();
    while (this.#running !== undefined && !this.#failed) await this.#running;
    this.abandon();
  }

  #openFor(frameBytes: number): void {
    this.#closeOpen();
    const extent = flushExtent(frameBytes);
    for (let rolls = 0; this.#position + extent > this.#segment.sizeBytes; rolls++) {
      // A table that fills a segment would need a table in the next one, and so on.
      assert(!this.#rolling && rolls === 0, 'A new segment must fit the replica table and its first frame');
      this.#roll(extent);
      if (this.#open !== undefined && this.#open.length + frameBytes <= this.#open.limit) return;
      this.#closeOpen();
    }
    const buffer = this.#takeBuffer(extent);
    const segment = this.#segment;
    const position = this.#position;
    buffer.open({ segment, position, extentMax: segment.sizeBytes - position }, this.#nextLsn);
    this.#open = buffer;
    this.#openedMs = this.#options.clock.monotonicMs();
  }

  #roll(extentBytes: number): void {
    this.#rolling = true;
    this.#segment = this.#options.roll(extentBytes);
    this.#position = SEGMENT_DATA_POSITION;
    this.#seed = this.#options.stamps.seed(this.#segment.sequence, 0);
    this.#options.onRolled(this.#segment);
    this.#rolling = false;
  }

  #closeOpen(): void {
    if (this.#open === undefined) return;
    this.#queue(this.#open);
    // A full flush need not wait for a request.
    if (this.#running === undefined) this.#start();
  }

  #queue(buffer: FlushBuffer): void {
    const extent = flushExtent(buffer.payloadLength);
    this.#open = undefined;
    this.#closed.push({ buffer, segment: this.#segment, openedMs: this.#openedMs });
    this.#position = buffer.position + extent;
    this.#closedBytes += extent;
  }

  #takeBuffer(extent: number): FlushBuffer {
    if (this.#closed.length > 0) this.#spareUntilMs = this.#options.clock.monotonicMs() + SPARE_BUFFER_MS;
    const fitting = this.#idle.findIndex((buffer) => buffer.bytes.length >= extent);
    if (fitting >= 0) return this.#idle.splice(fitting, 1)[0]!;
    // Oversized frames are rare. Their buffer is kept for reuse unless it is very large.
    const bytes =
      extent <= this.#options.bufferBytes ? this.#options.bufferBytes : roundUp(extent, this.#options.bufferBytes);
    return new FlushBuffer(this.#options.disk.allocateAligned(bytes), this.#options.stamps);
  }

  #giveBack(buffer: FlushBuffer): void {
    if (buffer.bytes.length > IDLE_BUFFER_SIZES_MAX * this.#options.bufferBytes) return;
    this.#idle.push(buffer);
    if (this.#idle.length <= USUAL_BUFFERS) return;
    this.#idle.sort((a, b) => b.bytes.length - a.bytes.length);
    this.#idle.length = USUAL_BUFFERS + (this.#options.clock.monotonicMs() < this.#spareUntilMs ? 1 : 0);
  }

  #start(): void {
    if (this.#failed) return;
    if (this.#closed.length === 0) {
      if (this.#open === undefined && this.#emptyWanted) this.#openFor(0);
      if (this.#running !== undefined) return;
      const buffer = this.#open;
      if (buffer === undefined) return;
      assert(this.#frameAt < 0, 'A flush begins between frames');
      this.#queue(buffer);
    }
    const next = this.#closed.shift();
    if (next === undefined) return;
    this.#emptyWanted = false;
    this.#runningSinceMs = this.#waitingSinceMs ?? this.#options.clock.monotonicMs();
    // Remaining requests count from when the next flush was opened, so a constantly busy disk does not look stalled.
    const restSinceMs = Math.max(this.#runningSinceMs, this.#closed[0]?.openedMs ?? this.#openedMs);
    this.#waitingSinceMs = next.buffer.lastLsn < this.#requestedLsn ? restSinceMs : undefined;
    this.#running = this.#run(next.buffer, next.segment);
  }

  async #run(buffer: FlushBuffer, segment: Segment): Promise<void> {
    const { clock, stats } = this.#options;
    const oldestSequence = this.#options.oldestSequence();
    try {
      const file = segment.file ?? (await segment.ready);
      const startMs = clock.monotonicMs();
      const extent = buffer.seal({ knownFlushedLsn: this.#flushedLsn, oldestSequence });
      await file.write(buffer.position, [extent]);
      await file.sync();
      stats.flushes++;
      stats.flushedBytes += extent.length;
      stats.flushedFrames += buffer.frameCount;
      const tookMs = clock.monotonicMs() - startMs;
      stats.flushMsTotal += tookMs;
      stats.flushDurationMs.observe(tookMs);
      stats.flushSizeBytes.observe(extent.length);
    } catch (error) {
      this.abandon();
      this.#options.onFailure(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    // Another disk operation failed meanwhile, so nothing more may be reported as flushed.
    if (this.#failed) return;
    this.#flushedLsn = buffer.lastLsn;
    this.#flushedOldestSequence = oldestSequence;
    this.#flushedSequence = segment.sequence;
    this.#flushedEnd = buffer.position + buffer.length;
    this.#lastWasEmpty = buffer.frameCount === 0;
    this.#giveBack(buffer);
    this.#running = undefined;
    this.#runningSinceMs = undefined;
    // Start the next flush first, so that the disk works while the driver handles this one.
    if (this.#flushedLsn < this.#requestedLsn || this.#closed.length > 0 || this.#emptyWanted) this.#start();
    if (this.#running === undefined && !this.#lastWasEmpty) this.#becomeIdle();
    this.#options.onFlushed();
  }

  #becomeIdle(): void {
    this.#idleSinceMs = this.#options.clock.monotonicMs();
    if (this.#idleTimer === undefined) this.#checkIdleAfter(this.#options.idleMs);
  }

  /** The timer is left running when flushes follow, which is cheaper than setting it after each. */
  #checkIdleAfter(delayMs: number): void {
    const { timers, clock, idleMs } = this.#options;
    this.#idleTimer = timers.after(delayMs, () => {
      this.#idleTimer = undefined;
      if (this.#running !== undefined || this.#open !== undefined || this.#lastWasEmpty) return;
      const leftMs = Math.floor(this.#idleSinceMs + idleMs - clock.monotonicMs());
      if (leftMs > 0) this.#checkIdleAfter(leftMs);
      else this.flushEmpty();
    });
  }
}
