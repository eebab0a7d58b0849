/**
 * The jobs that a fetch must pass over: cancelled ones, and successors whose predecessors have not ended. Apply decides
 * about both, so the leader checks each job when its turn comes.
 */
import { OffsetRanges, type OffsetsView, sizeOf, spanOf } from '../../broker/partition/shares/offset-ranges.ts';
import type { ShareObserver } from '../../broker/partition/shares/share-state.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import type { ShareHost } from './share-host.ts';

export interface Withheld extends OffsetRange {
  readonly isCancelled: boolean;
}

export class WithheldJobs implements ShareObserver {
  /** The successors whose turn has come. */
  readonly successors = new OffsetRanges<true>();
  readonly #host: ShareHost;
  readonly #inDelivery: OffsetsView<true>;
  readonly #cancelled: OffsetRange[] = [];
  readonly #freed: OffsetRange[] = [];
  /** The jobs on their way that were cancelled after their lease. The caller hears that they run, so they do. */
  readonly #promised = new OffsetRanges<true>();

  constructor(host: ShareHost, inDelivery: OffsetsView<true>) {
    this.#host = host;
    this.#inDelivery = inDelivery;
    host.state.observer = this;
  }

  close(): void {
    const { state } = this.#host;
    if (state.observer === this) state.observer = undefined;
  }

  didCancel(offset: number): void {
    const isLeased = this.#host.state.unfinished.at(offset)?.outcome === 'leased';
    if (isLeased && this.#inDelivery.at(offset)) this.#promised.set(spanOf(offset), true);
    this.#cancelled.push(spanOf(offset));
  }

  didFree(offsets: readonly number[]): void {
    for (const offset of offsets) this.#freed.push(spanOf(offset));
  }

  /** The jobs that were cancelled since the last call. */
  takeCancelled(): readonly OffsetRange[] {
    return this.#cancelled.splice(0);
  }

  /** Those of {@link successors} that no longer wait. */
  takeFreed(): readonly OffsetRange[] {
    return this.#freed.splice(0).flatMap((span) => this.successors.take(span));
  }

  /** To be called when these jobs are no longer on their way. Returns those that must not arrive. */
  endDelivery(ranges: readonly OffsetRange[]): readonly OffsetRange[] {
    const withdrawn = new OffsetRanges<true>();
    for (const span of this.cancelledIn(ranges)) withdrawn.set(span, true);
    if (this.#promised.size > 0)
      for (const span of ranges.flatMap((range) => this.#promised.take(range))) withdrawn.take(span);
    return withdrawn.all;
  }

  cancelledIn(ranges: readonly OffsetRange[]): OffsetRange[] {
    const { offsets } = this.#host.log.jobs.cancelled;
    return offsets.size === 0 ? [] : ranges.flatMap((range) => offsets.within(range));
  }

  firstIn({ from, to }: OffsetRange): Withheld | undefined {
    const { log, state } = this.#host;
    const cancelled = log.jobs.cancelled.offsets.firstFrom(from);
    const successor = state.successors.waiting.firstFrom(from);
    const first = successor === undefined || (cancelled && cancelled.from <= successor.from) ? cancelled : successor;
    if (first === undefined || first.from >= to) return undefined;
    return { from: first.from, to: Math.min(first.to, to), isCancelled: first === cancelled };
  }

  /** The cancelled jobs below `endOffset` that the group has yet to skip, and that no member runs. */
  countCancelled(endOffset: number): number {
    const { log, state } = this.#host;
    if (log.jobs.cancelled.offsets.size === 0) return 0;
    const idle = state.unfinished.all.filter(({ value }) => value.outcome !== 'leased');
    const owed = [...idle, { from: state.nextOffset, to: endOffset }];
    return sizeOf(this.cancelledIn(owed)) + state.cancelledInBlocks.size;
  }
}
