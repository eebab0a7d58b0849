/**
 * A partition's replicated tiered storage state. Immutable: a change returns a new state, the same one for a no-op, or
 * undefined if it is rejected.
 *
 * Extents are contiguous, and the first contains the log start. Replicas have all records from `releasedOffset` on.
 * Lists take the place of released extents, so that the state does not grow with the bucket. Apply never reads a list.
 */
import { rangeAt } from '../../../std/extent-bounds.ts';
import { decodeTierState, encodeTierState } from './tier-state-codec.ts';
import type { DroppedExtent, HeldEntry, Relisting, TieredExtent } from './tiered-extent.ts';

export interface LogRange {
  readonly startOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
}

export class TierState {
  static readonly NONE = new TierState([], 0, []);
  /** The last one is never a list. */
  readonly extents: readonly HeldEntry[];
  readonly releasedOffset: number;
  /** In the order in which they were dropped. */
  readonly dropped: readonly DroppedExtent[];
  /** Most checkpoints find the state unchanged. */
  #encoded: Uint8Array | undefined;

  private constructor(extents: readonly HeldEntry[], releasedOffset: number, dropped: readonly DroppedExtent[]) {
    this.extents = extents;
    this.releasedOffset = releasedOffset;
    this.dropped = dropped;
  }

  get isNone(): boolean {
    return this.extents.length === 0 && this.dropped.length === 0;
  }

  /** The offset after the last tiered record, if any. */
  get endOffset(): number | undefined {
    return this.extents.at(-1)?.next;
  }

  extentAt(offset: number): HeldEntry | undefined {
    return rangeAt(this.extents, offset);
  }

  /**
   * The extent must continue the last one, or contain the log start if it is the first. An extent from an earlier term
   * is rejected, because a later leader may have deleted its object.
   */
  add(
    extent: TieredExtent,
    log: LogRange,
    entry: { readonly term: number; readonly timeMs: number },
  ): TierState | undefined {
    const { base, next, term } = extent;
    const fits =
      this.endOffset === undefined ? base <= log.startOffset && log.startOffset < next : base === this.endOffset;
    if (!fits || next <= base || next > log.endOffset || term !== entry.term) return undefined;
    const extents = [...this.extents, { ...extent, addedMs: entry.timeMs }];
    return new TierState(extents, this.releasedOffset, this.dropped);
  }

  /** Rejected if a replaced entry is gone, or if a list is from an earlier term, like an extent in {@link add}. */
  relist(
    { replaced, entries }: Relisting,
    log: LogRange,
    { term, index }: { readonly term: number; readonly index: number },
  ): TierState | undefined {
    const from = this.extents.findIndex(({ nonce }) => nonce === replaced[0]);
    const to = from + replaced.length;
    if (from < 0 || to >= this.extents.length) return undefined;
    const old = this.extents.slice(from, to);
    if (old.some(({ nonce }, at) => nonce !== replaced[at]) || !covers(entries, old, log)) return undefined;
    if (entries.some((entry) => entry.isList && (entry.term !== term || entry.next > this.releasedOffset)))
      return undefined;
    const extents = [...this.extents.slice(0, from), ...entries, ...this.extents.slice(to)];
    const lists = old.flatMap(({ base, term, nonce, isList }) => (isList ? { base, term, nonce, isList, index } : []));
    return new TierState(extents, this.releasedOffset, [...this.dropped, ...lists]).moveLogStart(
      log.startOffset,
      index,
    );
  }

  /** Allows replicas to delete their local copies of tiered records below `to`. */
  release(to: number): TierState {
    const releasedOffset = Math.min(to, this.endOffset ?? 0);
    if (releasedOffset <= this.releasedOffset) return this;
    return new TierState(this.extents, releasedOffset, this.dropped);
  }

  moveLogStart(startOffset: number, index: number): TierState {
    let count = 0;
    while (count < this.extents.length && this.extents[count]!.next <= startOffset) count++;
    return this.#drop(count, index);
  }

  /** Drops all extents. Rejected while replicas may lack part of the log locally. */
  clear(log: LogRange, index: number): TierState | undefined {
    return log.startOffset < this.releasedOffset ? undefined : this.#drop(this.extents.length, index);
  }

  /** Forgets the extents dropped up to this index, after their objects were deleted. */
  forget(throughIndex: number): TierState {
    return this.#keepDropped(({ index }) => index > throughIndex);
  }

  /** Like {@link forget}, for individual dropped extents. */
  forgetThese(nonces: ReadonlySet<string>): TierState {
    return this.#keepDropped(({ nonce }) => !nonces.has(nonce));
  }

  #keepDropped(isKept: (extent: DroppedExtent) => boolean): TierState {
    const kept = this.dropped.filter(isKept);
    if (kept.length === this.dropped.length) return this;
    return new TierState(this.extents, this.releasedOffset, kept);
  }

  #drop(count: number, index: number): TierState {
    if (count === 0) return this;
    const extents = this.extents.slice(count);
    const dropped = this.extents.slice(0, count).map((entry) => {
      const { base, term, nonce } = entry;
      return { base, term, nonce, index, ...(entry.isList && { isList: entry.isList, whole: entry }) };
    });
    return new TierState(extents, extents.length === 0 ? 0 : this.releasedOffset, [...this.dropped, ...dropped]);
  }

  encode(): Uint8Array {
    this.#encoded ??= encodeTierState(this);
    return this.#encoded;
  }

  static decode(encoded: Uint8Array): TierState {
    const { extents, releasedOffset, dropped } = decodeTierState(encoded);
    return new TierState(extents, releasedOffset, dropped);
  }
}

/** Only records below the log start may be left out. */
function covers(entries: readonly HeldEntry[], old: readonly HeldEntry[], { startOffset }: LogRange): boolean {
  if (entries.length === 0 || entries.at(-1)!.next !== old.at(-1)!.next) return false;
  return Math.max(entries[0]!.base, startOffset) === Math.max(old[0]!.base, startOffset);
}
