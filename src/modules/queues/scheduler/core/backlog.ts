/**
 * The jobs of an ordered group that the leader has passed on its way to later ones. It keeps only their offsets, and
 * reads them in order once there is room. No job with a key goes ahead of them, because they may have the same.
 */

import { OffsetRanges, type OffsetsView } from '../../../../broker/partition/shares/offset-ranges.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';
import { clustersOf, firstOffsets, READS_AT_ONCE } from './clusters.ts';
import type { JobsRead } from './types.ts';

export class Backlog {
  /** This includes those that are being read. */
  readonly #offsets = new OffsetRanges<true>();
  #isReading = false;

  get offsets(): OffsetsView<true> {
    return this.#offsets;
  }

  /** It is Infinity without a backlog. */
  get firstOffset(): number {
    return this.#offsets.first?.from ?? Number.POSITIVE_INFINITY;
  }

  add(range: OffsetRange): void {
    this.#offsets.set(range, true);
  }

  dropBelow(offset: number): void {
    this.#offsets.take({ from: 0, to: offset });
  }

  /** Begins a read of the first jobs, unless one is under way. */
  nextRead(jobsMax: number): JobsRead | undefined {
    if (this.#isReading || this.#offsets.size === 0) return undefined;
    this.#isReading = true;
    const ranges = clustersOf(
      firstOffsets(this.#offsets.walk({ from: 0, to: Infinity }), jobsMax),
      READS_AT_ONCE,
    ).flat();
    return { purpose: 'backlog', ranges };
  }

  didRead({ ranges }: JobsRead): void {
    this.#isReading = false;
    for (const range of ranges) this.#offsets.take(range);
  }
}
