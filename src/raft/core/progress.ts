/**
 * A leader's view of one other replica, which decides when it may send.
 *
 * - `probe`: the point where the logs agree is unknown. One message is in flight at a time.
 * - `replicate`: messages are pipelined up to a window. nextIndex advances on sending.
 * - `snapshot`: the needed entries have left the WAL. Nothing is sent until the driver's catch-up ends.
 *
 * probe → replicate: an acceptance. replicate → probe: a rejection or a link reset.
 * probe, replicate → snapshot: the next entry is compacted. snapshot → probe: the catch-up ended or failed.
 *
 * Silence is no loss, because entries may be waiting in a slow link. A timeout only sends a *poll*: an empty message
 * after the last one sent, which the replica rejects if anything is missing.
 *
 * matchIndex describes the other replica's disk. It only grows, except that a probed replica may deny entries that it
 * acknowledged and then lost to corruption. Lowering it is always safe.
 */

import { assert } from '../../std/assert.ts';
import { type LogIndex, logIndex, type ReplicaId } from '../../std/brands.ts';
import { RETRY_BACKOFF_MAX } from './options.ts';
import type { ReplicationLimits } from './types.ts';

export class Progress {
  readonly replicaId: ReplicaId;
  readonly #limits: ReplicationLimits;
  #state: 'probe' | 'replicate' | 'snapshot' = 'probe';
  #matchIndex: LogIndex = logIndex(0);
  #nextIndex: LogIndex;
  /** Last indexes of the messages that wait for an acknowledgement, ascending (state replicate). */
  readonly #inFlight: LogIndex[] = [];
  /** A probe is in flight, with entries up to #probeLastIndex. */
  #probeSent = false;
  #probeLastIndex: LogIndex = logIndex(0);
  /** Applies only in state probe. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** When a silent replica is polled; Infinity while none is in flight. */
  #retryAtMs = Number.POSITIVE_INFINITY;
  #retries = 0;
  /** A poll follows the probe. */
  #isPolled = false;
  /** The commit index in the last message since the last reset. A higher one still has to be sent. */
  #commitSent: LogIndex = logIndex(0);
  /** The highest ReadIndex round in which the replica confirmed this leader. */
  confirmedRound = Number.NEGATIVE_INFINITY;
  /** The leader's last index at #markMs. A replica that reaches it counts as caught up as of that time. */
  #markIndex: LogIndex;
  #markMs: number;
  #caughtUpMs = Number.NEGATIVE_INFINITY;
  /** The same for the commit index. */
  #commitMarkIndex: LogIndex = logIndex(0);
  #commitMarkMs = Number.NEGATIVE_INFINITY;
  #hadCommittedMs = Number.NEGATIVE_INFINITY;

  constructor(replicaId: ReplicaId, lastIndex: LogIndex, nowMs: number, limits: ReplicationLimits) {
    this.replicaId = replicaId;
    this.#nextIndex = logIndex(lastIndex + 1);
    this.#markIndex = lastIndex;
    this.#markMs = nowMs;
    this.#limits = limits;
  }

  get state(): 'probe' | 'replicate' | 'snapshot' {
    return this.#state;
  }

  get matchIndex(): LogIndex {
    return this.#matchIndex;
  }

  get nextIndex(): LogIndex {
    return this.#nextIndex;
  }

  get commitSent(): LogIndex {
    return this.#commitSent;
  }

  get appendsInFlight(): number {
    return this.#state === 'probe' ? Number(this.#probeSent) : this.#inFlight.length;
  }

  /** The end of the last message in flight. */
  get sentIndex(): LogIndex {
    return this.#probeSent ? this.#probeLastIndex : logIndex(this.#nextIndex - 1);
  }

  canSend(nowMs: number): boolean {
    switch (this.#state) {
      case 'probe':
        return !this.#probeSent && nowMs >= this.#pausedUntilMs;
      case 'replicate':
        return this.#inFlight.length < this.#limits.appendsInFlightMax;
      case 'snapshot':
        return false;
    }
  }

  /** Records a sent message that ends at `lastIndex`. */
  sent(lastIndex: LogIndex, commitIndex: LogIndex, nowMs: number): void {
    assert(this.#state !== 'snapshot' && lastIndex >= this.#nextIndex - 1, 'A message must not be sent out of turn');
    this.#commitSent = commitIndex;
    // It had the whole log until now, however long the group was idle.
    if (this.#state === 'replicate' && this.#matchIndex >= this.#markIndex && lastIndex > this.#matchIndex) {
      this.#caughtUpMs = nowMs;
      this.#markIndex = lastIndex;
      this.#markMs = nowMs;
    }
    if (this.#state === 'probe') {
      this.#probeSent = true;
      this.#probeLastIndex = lastIndex;
      this.#retryAtMs = nowMs + this.#retryDelayMs();
    } else if (lastIndex >= this.#nextIndex) {
      this.#nextIndex = logIndex(lastIndex + 1);
      this.#inFlight.push(lastIndex);
      if (this.#inFlight.length === 1) this.#retryAtMs = nowMs + this.#retryDelayMs();
    }
  }

  /** `lastIndex` is the end of the leader's log. Returns true if the match index advanced. */
  accepted(matchIndex: LogIndex, lastIndex: LogIndex, nowMs: number): boolean {
    const news = matchIndex > this.#matchIndex;
    if (news) this.#matchIndex = matchIndex;
    // An index below the probe's prevIndex is a stale response or a partial flush.
    if (this.#state === 'probe' && matchIndex >= this.#nextIndex - 1) this.#becomeReplicate();
    if (this.#nextIndex <= this.#matchIndex) this.#nextIndex = logIndex(this.#matchIndex + 1);
    if (this.#state === 'replicate') {
      const inFlight = this.#inFlight;
      let done = 0;
      while (done < inFlight.length && inFlight[done]! <= this.#matchIndex) done++;
      if (done > 0) inFlight.splice(0, done);
      this.#retries = 0;
      this.#retryAtMs = inFlight.length === 0 ? Number.POSITIVE_INFINITY : nowMs + this.#retryDelayMs();
    }
    if (this.#matchIndex >= this.#markIndex) {
      this.#caughtUpMs = this.#markMs;
      this.#markIndex = lastIndex;
      this.#markMs = nowMs;
    }
    return news;
  }

  /**
   * The replica's log does not match at `rejectedIndex`, so retry after `hintIndex`. Responses can be late and out of
   * order, so stale ones are ignored. Returns true if a probe is due.
   */
  rejected(rejectedIndex: LogIndex, hintIndex: LogIndex): boolean {
    if (this.#state === 'snapshot') return false;
    if (this.#state === 'replicate') {
      if (rejectedIndex <= this.#matchIndex) return false;
      this.becomeProbe(logIndex(this.#matchIndex + 1));
      return true;
    }
    const isOfPoll = this.#isPolled && rejectedIndex === this.#probeLastIndex;
    if (rejectedIndex !== this.#nextIndex - 1 && !isOfPoll) return false;
    const agreed = Math.max(Math.min(hintIndex, rejectedIndex - 1, this.#nextIndex - 1), 0);
    this.becomeProbe(logIndex(agreed + 1));
    if (this.#matchIndex > agreed) this.#matchIndex = logIndex(agreed);
    return true;
  }

  /** Treats all messages in flight as lost, and resumes at `nextIndex`. */
  becomeProbe(nextIndex: LogIndex = logIndex(this.#matchIndex + 1)): void {
    this.#state = 'probe';
    this.#nextIndex = nextIndex;
    this.#inFlight.length = 0;
    this.#probeSent = false;
    this.#isPolled = false;
    this.#pausedUntilMs = Number.NEGATIVE_INFINITY;
    this.#retryAtMs = Number.POSITIVE_INFINITY;
    this.#commitSent = logIndex(0);
  }

  /**
   * Messages in flight are lost. A probe keeps its position: a replica whose broker has just started has acknowledged
   * nothing in this term, but probably has all earlier entries. Probing at index 0 would force a catch-up.
   */
  probeAgain(): void {
    this.becomeProbe(this.#state === 'probe' ? this.#nextIndex : logIndex(this.#matchIndex + 1));
  }

  /** Resets the backoff: earlier silence says nothing about the next message. */
  resetRetries(): void {
    this.#retries = 0;
  }

  pauseUntil(untilMs: number): void {
    assert(this.#state === 'probe' && !this.#probeSent, 'Only a probe can be postponed');
    this.#pausedUntilMs = untilMs;
  }

  becomeSnapshot(): void {
    this.becomeProbe();
    this.#state = 'snapshot';
  }

  isOverdue(nowMs: number): boolean {
    return nowMs >= this.#retryAtMs;
  }

  /** Records a poll. The next one follows with backoff. */
  polled(nowMs: number): void {
    this.#isPolled = true;
    this.#retries++;
    this.#retryAtMs = nowMs + this.#retryDelayMs();
  }

  /** When the next pause or retry timeout ends. */
  get deadlineMs(): number {
    if (this.#state === 'snapshot') return Number.POSITIVE_INFINITY;
    if (this.#state === 'probe' && !this.#probeSent) return this.#pausedUntilMs;
    return this.#retryAtMs;
  }

  caughtUpMs(lastIndex: LogIndex, nowMs: number): number {
    return this.#matchIndex >= lastIndex ? nowMs : this.#caughtUpMs;
  }

  /** The commit index has advanced from `before`. */
  committed(before: LogIndex, commitIndex: LogIndex, nowMs: number): void {
    if (this.#matchIndex < this.#commitMarkIndex) return;
    this.#hadCommittedMs = this.#matchIndex >= before ? nowMs : this.#commitMarkMs;
    this.#commitMarkIndex = commitIndex;
    this.#commitMarkMs = nowMs;
  }

  /** The replica has all entries that were committed at this time. */
  hadCommittedMs(commitIndex: LogIndex): number {
    if (this.#matchIndex >= commitIndex) return Number.POSITIVE_INFINITY;
    return this.#matchIndex >= this.#commitMarkIndex ? this.#commitMarkMs : this.#hadCommittedMs;
  }

  #becomeReplicate(): void {
    this.#state = 'replicate';
    this.#inFlight.length = 0;
    // The probe's entries are still in flight.
    if (this.#probeSent && this.#probeLastIndex >= this.#nextIndex) {
      this.#nextIndex = logIndex(this.#probeLastIndex + 1);
      this.#inFlight.push(this.#probeLastIndex);
    }
    this.#probeSent = false;
  }

  #retryDelayMs(): number {
    return this.#limits.appendRetryMs * Math.min(2 ** this.#retries, RETRY_BACKOFF_MAX);
  }
}
