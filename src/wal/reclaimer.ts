/**
 * Reuses segments, oldest first. A segment is released only after
 *
 *  1. the next segment's table, which repeats votes, terms, truncations and removals, is flushed,
 *  2. its live entries are copied to the tail and flushed, and
 *  3. a durable flush names a later segment as the oldest needed.
 *
 * One release runs at a time, when the allocator needs a segment or the WAL is above its limit.
 */
import { assert } from '../std/assert.ts';
import type { ReplicaId } from '../std/brands.ts';
import { runsOf } from '../std/runs-of.ts';
import type { Flusher } from './flusher.ts';
import type { ReplicaLog } from './replica-log.ts';
import { DamageError, type Entry, type WalStats } from './replica-storage.ts';
import type { Segment, SegmentChain } from './segment.ts';
import type { SegmentAllocator } from './segment-allocator.ts';
import type { SegmentFiles } from './segment-files.ts';

/** Entries are appended again in pieces of about this size. */
const MOVE_BYTES = 256 * 1024;
/** Above this share of the limit in use, the replicas that pin the oldest segment are reported. */
const PRESSURE_SHARE = 0.5;

/** The WAL may exceed its limit by this many segments to avoid copying a mostly live one. */
const SEGMENTS_GRACE = 2;

export interface ReclaimerOptions {
  readonly chain: SegmentChain;
  readonly files: SegmentFiles;
  readonly segmentBytes: number;
  readonly segmentsMax: number;
  readonly stats: WalStats;
  readonly flusher: Flusher;
  readonly allocator: SegmentAllocator;
  readonly readLive: (
    replica: ReplicaLog,
    from: number,
    to: number,
    maxBytes: number,
  ) => readonly Entry[] | Promise<readonly Entry[]>;
  readonly move: (replica: ReplicaLog, entries: readonly Entry[]) => void;
  readonly onPressure: (replicas: readonly ReplicaId[]) => void;
  readonly onDamage: (replicaId: ReplicaId, index: number, error: DamageError) => void;
  readonly onFailure: (error: Error) => void;
}

export class Reclaimer {
  readonly #options: ReclaimerOptions;
  #running = false;
  #stopped = false;
  #wake: (() => void) | undefined;
  #onShrunk: (() => void) | undefined;

  constructor(options: ReclaimerOptions) {
    this.#options = options;
  }

  get running(): boolean {
    return this.#running;
  }

  /** The allocator needs a segment. With `mayGrow`, it is told to create one if copying would free little. */
  need(mayGrow: boolean): 'wait' | 'grow' {
    if (mayGrow && this.#shouldGrow()) return 'grow';
    if (!this.#running && !this.#stopped && this.#releasable() !== undefined) {
      this.#running = true;
      this.#releaseSome().then(
        () => {
          this.#running = false;
          this.#options.allocator.released();
        },
        (error) => this.#options.onFailure(error instanceof Error ? error : new Error(String(error))),
      );
    }
    return 'wait';
  }

  /** Shrinks the WAL back to its limit, as far as that is cheap. */
  async shrink(): Promise<void> {
    if (this.#options.files.total <= this.#options.segmentsMax) return;
    this.need(false);
    await new Promise<void>((resolve) => {
      this.#onShrunk = resolve;
      if (!this.#running) resolve();
    });
  }

  /** Is a larger log better than copying the oldest segment's live entries? Bounded by the allocator. */
  #shouldGrow(): boolean {
    const { chain, files, segmentBytes, segmentsMax } = this.#options;
    const oldest = this.#releasable();
    if (oldest === undefined) return true;
    // Much of the WAL is live, so repeated copying would free little.
    if (chain.liveBytes > (segmentsMax * segmentBytes) / 2) return true;
    // Give the checkpointer, which knows of the pressure, a little more time.
    return oldest.liveBytes > segmentBytes / 2 && files.total < segmentsMax + SEGMENTS_GRACE;
  }

  /** Only if copying is sure to reach the limit with room to spare. Otherwise it could copy entries forever. */
  #shouldShrink(): boolean {
    const { chain, files, segmentBytes, segmentsMax } = this.#options;
    return files.limited > segmentsMax && chain.liveBytes <= ((segmentsMax - 2) * segmentBytes) / 2;
  }

  #releasable(): Segment | undefined {
    const { chain, flusher } = this.#options;
    return chain.oldest === flusher.segment ? undefined : chain.oldest;
  }

  /** Something changed that a release may wait for. */
  wake(): void {
    this.#wake?.();
    // Shrink without waiting for the allocator: callers that reject entries because of the size would wait forever.
    if (!this.#running && this.#shouldShrink()) this.need(false);
  }

  /** Called for each new segment. Reports the replicas that pin the oldest one. */
  rolled(): void {
    const { chain, segmentsMax } = this.#options;
    if (chain.count < segmentsMax * PRESSURE_SHARE) return;
    const pinning = this.#pinning();
    // From a fresh stack: an append is in progress.
    if (pinning.length > 0) queueMicrotask(() => !this.#stopped && this.#options.onPressure(pinning));
  }

  stop(): void {
    this.#stopped = true;
  }

  #pinning(): ReplicaId[] {
    const { oldest } = this.#options.chain;
    if (oldest === undefined || oldest.liveBytes === 0) return [];
    const pinning: ReplicaLog[] = [];
    for (const [replica, range] of oldest.ranges) {
      for (
        let index = Math.max(range.first, replica.liveFrom);
        index <= Math.min(range.last, replica.lastIndex);
        index++
      ) {
        if (replica.sequenceAt(index) !== oldest.sequence) continue;
        pinning.push(replica);
        break;
      }
    }
    return pinning.sort((a, b) => b.liveBytes - a.liveBytes).map((replica) => replica.replicaId);
  }

  /** Releases the oldest segment, then more while the WAL is above its limit and copying helps. */
  async #releaseSome(): Promise<void> {
    const { allocator, files, segmentsMax } = this.#options;
    const first = this.#releasable();
    if (first !== undefined) await this.#release(first);
    while (this.#shouldShrink()) {
      const next = this.#releasable();
      if (next === undefined) break;
      await this.#release(next);
      allocator.released();
      await files.discardSurplus(segmentsMax, () => (allocator.busy ? 1 : 0));
    }
    this.#onShrunk?.();
  }

  async #release(segment: Segment): Promise<void> {
    const { chain, flusher, files, segmentsMax, stats } = this.#options;
    const successor = chain.after(segment);
    assert(successor !== undefined, 'The segment being written is never released');
    await this.#flushed(successor.tableEndLsn);
    let run: Segment[] = [];
    for (;;) {
      if (!this.#canMove(segment)) await this.#until(() => this.#canMove(segment));
      if (segment.liveBytes > 0) await this.#moveLive(segment);
      // Entries are dead only once their checkpoint, truncation, removal or move is flushed, and a hold may revive them
      // meanwhile. Further dead segments are kept for slightly lagging followers, unless the WAL is too large.
      const wereDead = this.#deadFrom(segment).slice(0, Math.max(1, files.limited - segmentsMax));
      await this.#flushed(flusher.appendedLsn);
      run = wereDead.slice(
        0,
        firstIndexWhere(wereDead, (dead) => dead.liveBytes > 0),
      );
      if (run.length > 0) break;
    }
    for (const dead of run) chain.remove(dead);
    const last = run[run.length - 1]!;
    flusher.flushEmpty();
    await this.#until(() => flusher.flushedOldestSequence > last.sequence);
    for (const dead of run) {
      await this.#until(() => dead.readers === 0);
      const file = await dead.ready;
      if (dead.damaged) await files.putAside(file, dead.sequence);
      else await files.giveBack(file, dead.sizeBytes);
      stats.segmentsReused++;
    }
  }

  /** A move that runs out of room would stop all appends, also the checkpoints and deletions that make room. */
  #canMove({ liveBytes }: Segment): boolean {
    const { allocator, flusher } = this.#options;
    return !allocator.isStarved || liveBytes <= flusher.roomBytes;
  }

  /** The consecutive segments from `first` that have no live entries, and have a successor with a table. */
  #deadFrom(first: Segment): Segment[] {
    const { chain } = this.#options;
    const dead: Segment[] = [];
    for (let next: Segment | undefined = first; next !== undefined && next.liveBytes === 0; next = chain.after(next)) {
      if (chain.after(next) !== undefined) dead.push(next);
    }
    return dead;
  }

  /** Appends the live entries of a segment again. */
  async #moveLive(segment: Segment): Promise<void> {
    const { move, stats } = this.#options;
    const isHere = (replica: ReplicaLog, index: number): boolean =>
      index >= replica.liveFrom && index <= replica.lastIndex && replica.sequenceAt(index) === segment.sequence;
    for (const [replica, range] of [...segment.ranges]) {
      for (let index = range.first; index <= range.last; index++) {
        if (index < replica.liveFrom) index = replica.liveFrom;
        if (index > replica.lastIndex || !isHere(replica, index)) continue;
        let last = index;
        while (last < range.last && isHere(replica, last + 1)) last++;
        const entries = await this.#readUndamaged(segment, replica, index, last);
        if (entries === undefined) continue;
        // A truncation or checkpoint during the read may have made some entries obsolete.
        const still = entries.filter(
          (entry) => isHere(replica, entry.index) && replica.termAt(entry.index) === entry.term,
        );
        for (const run of runsOf(still, (previous, { index }) => index === previous.index + 1)) {
          const before = segment.liveBytes;
          move(replica, run);
          stats.movedBytes += before - segment.liveBytes;
        }
        index = entries.at(-1)!.index;
      }
    }
  }

  /** If the first entry is corrupt, waits until it is no longer needed and returns undefined. */
  async #readUndamaged(
    segment: Segment,
    replica: ReplicaLog,
    first: number,
    last: number,
  ): Promise<readonly Entry[] | undefined> {
    const { readLive, onDamage } = this.#options;
    for (let to = last; ; to = first) {
      try {
        return await readLive(replica, first, to, MOVE_BYTES);
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
        segment.damaged = true;
        // Move the entries before the corruption first.
        if (to > first) continue;
        onDamage(replica.replicaId, first, error);
        await this.#until(
          () => first < replica.liveFrom || first > replica.lastIndex || replica.sequenceAt(first) !== segment.sequence,
        );
        return undefined;
      }
    }
  }

  #flushed(lsn: number): Promise<void> {
    this.#options.flusher.flush();
    return this.#until(() => this.#options.flusher.flushedLsn >= lsn);
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

function firstIndexWhere<T>(items: readonly T[], holds: (item: T) => boolean): number {
  const found = items.findIndex(holds);
  return found < 0 ? items.length : found;
}
