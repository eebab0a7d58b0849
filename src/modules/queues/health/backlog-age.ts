import type { OffsetRange } from '../../../std/offset-range.ts';

/** When the undelivered records arrived. Their timestamps cannot tell, because producers choose them. */

/** The offsets from the previous mark up to `to` arrived between these two times. */
interface Mark {
  readonly firstMs: number;
  lastMs: number;
  to: number;
}

const MARK_MS = 1000;
/** A mark may span this fraction of its age, so the backlog of a year has fewer than 300 marks. */
const PRECISION = 1 / 8;

export class BacklogAge {
  #marks: Mark[] = [];

  /** The arrival of the oldest record, or a little earlier. It is undefined without a backlog. */
  get sinceMs(): number | undefined {
    return this.#marks[0]?.firstMs;
  }

  get markCount(): number {
    return this.#marks.length;
  }

  note({ from, to }: OffsetRange, nowMs: number): void {
    while (this.#marks.length > 0 && Math.min(this.#marks[0]!.to, to) <= from) this.#marks.shift();
    const last = this.#marks.at(-1);
    if (to <= (last?.to ?? from)) return;
    if (last !== undefined && nowMs - last.firstMs < MARK_MS) {
      last.to = to;
      last.lastMs = nowMs;
    } else {
      this.#thin(nowMs);
      this.#marks.push({ firstMs: nowMs, lastMs: nowMs, to });
    }
  }

  #thin(nowMs: number): void {
    const kept: Mark[] = [];
    for (const mark of this.#marks) {
      const earlier = kept.at(-1);
      if (earlier !== undefined && mark.lastMs - earlier.firstMs <= PRECISION * (nowMs - mark.lastMs)) {
        earlier.to = mark.to;
        earlier.lastMs = mark.lastMs;
      } else kept.push(mark);
    }
    this.#marks = kept;
  }
}
