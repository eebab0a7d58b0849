/**
 * How long a record has waited for one group's commit in one partition. Time is counted in checks, so that neither a
 * frozen broker nor the time between two runs of a consumer counts.
 */
import type { NextRecord } from './next-records.ts';

export const CHECK_MS = 5000;
/** A little over a minute, which is how often Kafka Connect commits. */
const STUCK_MS = 65_000;
/** The alert FlotillaGroupBehind begins here. */
const STUCK_MS_MAX = 600_000;
/** Most waits end sooner, and so cost the leader no read. */
const READ_AFTER_MS = 30_000;
/** A consumer that needs longer to reach an earlier end offset has a backlog. */
const BACKLOG_MS = 30_000;

export interface Commit {
  /** Undefined if the group has none in this partition. */
  readonly offset: number | undefined;
  /** It changes when members come or go. */
  readonly generation: number;
}

export class PartitionProgress {
  /** The consumer's next record is at this offset or later. */
  next = 0;
  waitedMs = 0;
  #commit: Commit = { offset: undefined, generation: -1 };
  #isRecord = false;
  #limitMs = STUCK_MS;
  /** The first end offset that was seen without a commit. */
  #firstEnd: number | undefined;
  /** The record came after that, and the group commits in other partitions. */
  #isLateRecord = false;
  #movedAgoMs = Number.POSITIVE_INFINITY;
  /** An earlier end offset that the commits have not reached yet. */
  #target = { end: 0, ageMs: 0 };

  get hasCommit(): boolean {
    return this.#commit.offset !== undefined;
  }

  /** Whether the record is known to need a commit. Without one, the consumer may start at the end, or never commit. */
  get isCertain(): boolean {
    return this.hasCommit || this.#isLateRecord;
  }

  /** The commits move, but stay far from the end. */
  get isCatchingUp(): boolean {
    return this.#movedAgoMs < STUCK_MS && this.#target.ageMs >= BACKLOG_MS;
  }

  /** A member that catches up elsewhere may not have come to this partition yet. */
  isOverdue(isOwnerBusy: boolean): boolean {
    return this.#isRecord && this.waitedMs >= (isOwnerBusy ? STUCK_MS_MAX : this.#limitMs);
  }

  get needsRead(): boolean {
    return !this.#isRecord && this.waitedMs >= READ_AFTER_MS;
  }

  /** Returns whether the offset has moved. */
  seeCommit(commit: Commit): boolean {
    if (commit.offset === this.#commit.offset) {
      if (this.waitedMs === 0) this.#commit = commit;
      this.#movedAgoMs += CHECK_MS;
      return false;
    }
    // Consumers that went on without a restart are slow or commit rarely, and may take as long again.
    const usualMs = commit.generation === this.#commit.generation ? this.waitedMs : 0;
    this.#limitMs = Math.min(Math.max(STUCK_MS, 2 * usualMs), STUCK_MS_MAX);
    this.#commit = commit;
    this.#movedAgoMs = 0;
    this.#firstEnd = undefined;
    this.#isLateRecord = false;
    this.#waitFor(commit.offset ?? 0);
    return true;
  }

  /** `found` is undefined if the leader did not respond, in which case the consumer cannot go on either. */
  seeLog(found: NextRecord | undefined, groupCommits: boolean): void {
    if (found === undefined) return this.#waitFor(this.next);
    const { offset, end, isRecord } = found;
    this.#target =
      offset < this.#target.end ? { ...this.#target, ageMs: this.#target.ageMs + CHECK_MS } : { end, ageMs: 0 };
    if (this.#movedAgoMs === 0) return;
    this.#firstEnd ??= end;
    if (!this.isCertain && groupCommits && end > this.#firstEnd) {
      this.#isLateRecord = true;
      return this.#waitFor(this.#firstEnd);
    }
    if (offset >= end) return this.#waitFor(offset);
    this.#isRecord ||= isRecord;
    this.next = offset;
    // A long run of aborted records takes many reads, and the record after it may be new.
    this.waitedMs = Math.min(this.waitedMs, this.#isRecord ? Number.POSITIVE_INFINITY : READ_AFTER_MS) + CHECK_MS;
  }

  #waitFor(offset: number): void {
    this.next = offset;
    this.waitedMs = 0;
    this.#isRecord = false;
  }
}
