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

  /** A deleted job counts as finished. */
  isFinished(offset: number, runAtMs: number | undefined): boolean {
    if (offset < this.#logStartOffset()) return true;
    for (const group of this.#groups().values()) if (group.isFinished(offset, runAtMs)) return true;
    return false;
  }

  /**
   * Whether a job without a delay has yet to start. The offset -1 has no job. A postponed job has got its delivery
   * back, so only its delay shows that it has started.
   */
  isWaiting(offset: number): boolean {
    if (this.isFinished(offset, undefined)) return false;
    return ![...this.#groups().values()].some(({ unfinished }) =>
      unfinished.within(spanOf(offset)).some(({ value }) => value.deliveries > 0 || value.details.delayMs > 0),
    );
  }
}
