/**
 * Sees to it that every transaction of a shard ends: in time, and then in all of its partitions. Only the leader does; it follows the applied state, so it tells nobody what is not decided, and a new
 * leader begins again with all that is open or ending.
 */
import type { Timers } from '../../std/environment.ts';
import type { MarkerSender } from './marker-sender.ts';
import type { SettlementWaiters } from './settlement-waiters.ts';
import type { TransactionLog } from './transaction-log.ts';
import { isCommit, isEnding, isUnfinished, type TransactionalId } from './transactional-id.ts';

/** After a takeover its producers first have to find the new coordinator. */
const TIME_LEFT_MIN_MS = 10_000;
const RETRY_MS = 50;

/** How many were decided so. */
export type TransactionOutcomes = Record<'committed' | 'aborted' | 'timed_out', number>;

export interface TransactionEndingsOptions {
  readonly outcomes: TransactionOutcomes;
  readonly log: TransactionLog;
  readonly timers: Timers;
  readonly markers: Pick<MarkerSender, 'send'>;
  readonly waiters: SettlementWaiters;
  readonly stampMs: () => number;
  /** The time on which the brokers agree; undefined: they do not. */
  readonly agreedMs: () => number | undefined;
}

/** Of one transaction, while this broker coordinates it. */
interface Ending {
  readonly number: number;
  isSending: boolean;
  cancelTimer(): void;
}

export class TransactionEndings {
  readonly #options: TransactionEndingsOptions;
  /** By transactional id. */
  readonly #endings = new Map<string, Ending>();

  constructor(options: TransactionEndingsOptions) {
    this.#options = options;
  }

  /** A transactional id as it is now. `isTakenOver`: another broker coordinated it until now. */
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
      if (!isTakenOver) this.#options.outcomes[outcomeOf(known)]++;
      this.#sendMarkers(known, sending);
    }
  }

  /** Those whose transactions are open or ending. */
  transactionalIds(): Iterable<string> {
    return this.#endings.keys();
  }

  /** Another broker coordinates from now on. */
  drop(): void {
    for (const ending of this.#endings.values()) ending.cancelTimer();
    this.#endings.clear();
  }

  #isCurrent(transactionalId: string, ending: Ending): boolean {
    return this.#endings.get(transactionalId) === ending;
  }

  /** A takeover, or a clock that jumped, must not abort everything that is open. */
  #timeLeft({ startedMs, timeoutMs }: TransactionalId): number {
    const nowMs = this.#options.agreedMs();
    if (nowMs === undefined) return timeoutMs;
    return Math.max(TIME_LEFT_MIN_MS, Math.min(timeoutMs, startedMs + timeoutMs - nowMs));
  }

  #timeOutAfter(delayMs: number, transactionalId: string, ending: Ending): void {
    const { timers, log, stampMs } = this.#options;
    const timer = timers.after(delayMs, () => {
      const { number } = ending;
      log.write(
        (freshId) => ({ kind: 'timeOut', transactionalId, number, freshId, timeMs: stampMs() }),
        () => {
          // It could not be written: what is applied has another ending.
          if (this.#isCurrent(transactionalId, ending)) this.#timeOutAfter(RETRY_MS, transactionalId, ending);
        },
      );
    });
    ending.cancelTimer = () => timer.cancel();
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

  /** Who waits proposes behind this, and so finds the transaction settled. */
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
          // Those whose commands were ahead of this one in the log began to wait after it was proposed.
          waiters.release(number);
        }
      },
    );
    waiters.release(number);
  }
}

function outcomeOf(known: TransactionalId): keyof TransactionOutcomes {
  if (isCommit(known)) return 'committed';
  return known.ended?.isTimedOut === true ? 'timed_out' : 'aborted';
}
