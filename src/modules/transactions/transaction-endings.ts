/**
 * Drives a shard's transactions to completion: times them out, sends their markers, and settles them. It runs on the
 * leader and follows the applied state, so only final decisions are sent. A new leader resumes all unfinished ones.
 */
import type { Timers } from '../../std/environment.ts';
import type { MarkerSender } from './marker-sender.ts';
import type { SettlementWaiters } from './settlement-waiters.ts';
import type { Proposed, TransactionLog } from './transaction-log.ts';
import { isCommit, isEnding, isUnfinished, type TransactionalId } from './transactional-id.ts';

/** After a failover, producers need time to find the new coordinator. */
const TIME_LEFT_MIN_MS = 10_000;
const RETRY_MS = 50;

/** Counters. */
export type TransactionOutcomes = Record<'committed' | 'aborted' | 'timed_out', number>;

export interface TransactionEndingsOptions {
  readonly outcomes: TransactionOutcomes;
  readonly log: TransactionLog;
  readonly timers: Timers;
  readonly markers: Pick<MarkerSender, 'send'>;
  readonly waiters: SettlementWaiters;
  readonly stampMs: () => number;
  /** The cluster time. Undefined while the brokers' clocks disagree. */
  readonly agreedMs: () => number | undefined;
}

/** The leader's state for one unfinished transaction. */
interface Ending {
  readonly number: number;
  isSending: boolean;
  /** An operator has asked for its abort, which therefore is not counted as a timeout. */
  isForced?: boolean;
  cancelTimer(): void;
}

export class TransactionEndings {
  readonly #options: TransactionEndingsOptions;
  /** By transactional id. */
  readonly #endings = new Map<string, Ending>();

  constructor(options: TransactionEndingsOptions) {
    this.#options = options;
  }

  /** Reacts to a transactional id's current state. `isTakenOver` is true right after a failover. */
  follow(known: TransactionalId, isTakenOver = false): void {
    const { transactionalId, number, status } = known;
    let ending = this.#endings.get(transactionalId);
    if (ending !== undefined && (ending.number !== number || !isUnfinished(known))) {
      ending.cancelTimer();
      this.#endings.delete(transactionalId);
      ending = undefined;
    }
    if (status === 'ongoing') {
      if (ending !== undefined) return;
      const started: Ending = { number, isSending: false, cancelTimer: () => undefined };
      this.#endings.set(transactionalId, started);
      this.#timeOutAfter(isTakenOver ? this.#timeLeft(known) : known.timeoutMs, transactionalId, started);
    } else if (isEnding(known) && ending?.isSending !== true) {
      ending?.cancelTimer();
      const sending: Ending = { number, isSending: true, cancelTimer: () => undefined };
      this.#endings.set(transactionalId, sending);
      if (!isTakenOver) this.#options.outcomes[outcomeOf(known, ending?.isForced)]++;
      this.#sendMarkers(known, sending);
    }
  }

  /** Ends an open transaction as its timeout would. The command has no effect if it has been decided meanwhile. */
  force({ transactionalId, number }: TransactionalId, done: (outcome: Proposed) => void): void {
    const ending = this.#endings.get(transactionalId);
    if (ending?.number === number) ending.isForced = true;
    this.#timeOut(transactionalId, number, done);
  }

  /** The ids with an open or ending transaction. */
  transactionalIds(): Iterable<string> {
    return this.#endings.keys();
  }

  /** Called on loss of leadership. */
  drop(): void {
    for (const ending of this.#endings.values()) ending.cancelTimer();
    this.#endings.clear();
  }

  #isCurrent(transactionalId: string, ending: Ending): boolean {
    return this.#endings.get(transactionalId) === ending;
  }

  /** A failover or a clock jump must not abort all open transactions. */
  #timeLeft({ startedMs, timeoutMs }: TransactionalId): number {
    const nowMs = this.#options.agreedMs();
    if (nowMs === undefined) return timeoutMs;
    return Math.max(TIME_LEFT_MIN_MS, Math.min(timeoutMs, startedMs + timeoutMs - nowMs));
  }

  #timeOutAfter(delayMs: number, transactionalId: string, ending: Ending): void {
    const timer = this.#options.timers.after(delayMs, () => {
      this.#timeOut(transactionalId, ending.number, () => {
        // Applying the timeout replaces `ending`, so if it is still current the write failed.
        if (this.#isCurrent(transactionalId, ending)) this.#timeOutAfter(RETRY_MS, transactionalId, ending);
      });
    });
    ending.cancelTimer = () => timer.cancel();
  }

  #timeOut(transactionalId: string, number: number, done: (outcome: Proposed) => void): void {
    const { log, stampMs } = this.#options;
    log.write((freshId) => ({ kind: 'timeOut', transactionalId, number, freshId, timeMs: stampMs() }), done);
  }

  #sendMarkers(known: TransactionalId, ending: Ending): void {
    const { transactionalId, number, partitions } = known;
    this.#options.markers.send({
      partitions,
      end: { ...known.marker!, number, isCommitted: isCommit(known), coordinatorTerm: this.#options.log.term },
      isDropped: () => !this.#isCurrent(transactionalId, ending),
      confirmed: () => this.#settle(transactionalId, ending),
    });
  }

  /** Waiters are released at once: their commands follow this entry in the log. */
  #settle(transactionalId: string, ending: Ending): void {
    const { log, timers, waiters, stampMs } = this.#options;
    if (!this.#isCurrent(transactionalId, ending)) return;
    const { number } = ending;
    log.write(
      () => ({ kind: 'settled', transactionalId, number, timeMs: stampMs() }),
      () => {
        if (this.#isCurrent(transactionalId, ending)) {
          const timer = timers.after(RETRY_MS, () => this.#settle(transactionalId, ending));
          ending.cancelTimer = () => timer.cancel();
        } else {
          // Commands that preceded this entry in the log began to wait only after it was proposed.
          waiters.release(number);
        }
      },
    );
    waiters.release(number);
  }
}

function outcomeOf(known: TransactionalId, isForced = false): keyof TransactionOutcomes {
  if (isCommit(known)) return 'committed';
  return known.ended?.isTimedOut === true && !isForced ? 'timed_out' : 'aborted';
}
