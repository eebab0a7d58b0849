import { POLL_MS, UNWATCHED_MS } from './poll.ts';

/** A sample of the partition's end offset. */
interface Mark {
  readonly end: number;
  readonly atMs: number;
}

/** The first record that a consumer gets from its committed offset. `none`: there is no record before `offset`. */
export type Head =
  | { readonly kind: 'record'; readonly offset: number; readonly timeMs: number }
  | { readonly kind: 'none'; readonly offset: number }
  | { readonly kind: 'unreadable' };

const MARKS_MAX = 64;
/** Longer than the clients' auto-commit interval. */
const FIRST_SIGHT_MS = 1.5 * POLL_MS;

/**
 * Tracks one group's committed offset in one partition. Time lag is measured from when the end offset was seen to pass
 * the next record. Record timestamps are trusted only for records written before the first poll.
 */
export class PositionTrack {
  committed = -1;
  /** The offset of the next real record. Transaction markers and deleted records do not count as lag. */
  next = 0;
  end = 0;
  #marks: Mark[] = [];
  #nowMs = 0;
  #movedAtMs = 0;
  #wasSeenMoving = false;
  #hasHead = false;

  see({ committed, end, atMs }: { committed: number; end: number; atMs: number }): void {
    const isContinued = atMs >= this.#nowMs && atMs - this.#nowMs < UNWATCHED_MS && end >= this.end;
    if (!isContinued) {
      this.#marks = [];
      this.#hasHead = false;
    }
    if (committed !== this.committed || end < this.end || atMs < this.#movedAtMs) {
      this.committed = committed;
      this.next = committed;
      this.#movedAtMs = atMs;
      this.#wasSeenMoving = isContinued;
      this.#hasHead = false;
    }
    this.end = end;
    this.#nowMs = atMs;
    if (this.#marks.at(-2)?.end === end) this.#marks.pop();
    this.#marks.push({ end, atMs });
    if (this.#marks.length > MARKS_MAX) this.#marks = this.#marks.filter((_, i) => i === 1 || i % 2 === 0);
    this.#forgetRead();
  }

  get lag(): number {
    return Math.max(0, this.end - this.next);
  }

  get needsHead(): boolean {
    return (
      this.lag > 0 &&
      !this.#hasHead &&
      (this.behindMs === undefined || Math.min(this.#stillMs, this.behindMs) > FIRST_SIGHT_MS)
    );
  }

  learn(head: Head): void {
    this.#hasHead = head.kind !== 'none';
    if (head.kind !== 'unreadable') this.next = head.offset;
    this.#forgetRead();
    const first = this.#marks[0]!;
    if (head.kind === 'none' || first.end <= this.next) return;
    const hasTime = head.kind === 'record' && head.timeMs > 0;
    this.#marks.unshift({ end: this.next, atMs: hasTime ? Math.min(head.timeMs, first.atMs) : first.atMs });
  }

  /** How long the next record has waited. Undefined if the head has to be read first. */
  get behindMs(): number | undefined {
    if (this.lag === 0) return 0;
    const [before, after] = this.#marks;
    if (before === undefined || after === undefined || before.end > this.next) return undefined;
    const share = (this.next - before.end) / (after.end - before.end);
    return this.#nowMs - (before.atMs + share * (after.atMs - before.atMs));
  }

  /** A record has waited for `limitMs`, and no commit has been seen in that time. */
  standsFor(limitMs: number): boolean {
    const watchedMs = this.#wasSeenMoving ? limitMs : FIRST_SIGHT_MS;
    return this.#hasHead && (this.behindMs ?? 0) >= limitMs && this.#stillMs >= watchedMs;
  }

  /** Not observed for long enough to tell whether the offset advances. */
  get isAtFirstSight(): boolean {
    return !this.#wasSeenMoving && this.#stillMs < FIRST_SIGHT_MS;
  }

  get #stillMs(): number {
    return this.#nowMs - this.#movedAtMs;
  }

  #forgetRead(): void {
    while (this.#marks.length > 1 && this.#marks[1]!.end <= this.next) this.#marks.shift();
  }
}
