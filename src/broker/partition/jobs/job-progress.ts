/**
 * How far a job has got. The first share group to get there counts: otherwise a slow or abandoned group would keep ids
 * taken and ticks skipped, and the other groups would miss jobs.
 */
import { spanOf } from '../shares/offset-ranges.ts';
import type { ShareState } from '../shares/share-state.ts';

export class JobProgress {
  readonly #logStartOffset: () => number;
  readonly #groups: () => ReadonlyMap<string, ShareState>;

  constructor(logStartOffset: () => number, groups: () => ReadonlyMap<string, ShareState>) {
    this.#logStartOffset = logStartOffset;
    this.#groups = groups;
  }

  /** A deleted job counts as finished. So does one that all groups have skipped at their start, because none will run it. */
  isFinished(offset: number, runAtMs: number | undefined): boolean {
    if (offset < this.#logStartOffset()) return true;
    let isOwed = this.#groups().size === 0;
    for (const group of this.#groups().values()) {
      if (offset < group.skippedTo) continue;
      if (group.isFinished(offset, runAtMs)) return true;
      isOwed = true;
    }
    return !isOwed;
  }

  /**
   * Whether a job without a delay has yet to start. The offset -1 has no job. A postponed job has got its delivery
   * back, so only its delay shows that it has started. A group that has skipped the job needs the next tick.
   */
  isWaiting(offset: number): boolean {
    const hasPassed = (group: ShareState): boolean =>
      group.isFinished(offset, undefined) ||
      group.unfinished.within(spanOf(offset)).some(({ value }) => value.deliveries > 0 || value.details.delayMs > 0);
    return offset >= this.#logStartOffset() && ![...this.#groups().values()].some(hasPassed);
  }
}
