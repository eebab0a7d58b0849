/**
 * Looks up a producer's open transaction at the coordinator, once per transaction. That producer's batches wait for the
 * response, while other producers proceed.
 *
 * This is a leader-local cache, and a response may be stale. Apply rejects batches of ended transactions. It cannot do
 * so once the producer has expired, so the gate then asks again.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Clock, TimerHandle, Timers } from '../../../std/environment.ts';
import type { ProducerStates } from '../producers/producer-states.ts';
import type { AskTransaction, TransactionLookup, TransactionLookupResult } from '../transaction.ts';

/** Exponential backoff while the previous transaction is ending. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 160;
/** After this long, waiting batches are rejected in order with a retriable code. */
const PATIENCE_MS = 2_000;
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** The cache is cleared at this size. A miss only costs another lookup. */
const GRANTS_MAX = 10_000;

export interface TransactionRequest {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** See {@link TransactionLookup}. */
  readonly isJoining: boolean;
  /** Bytes held until the response. */
  readonly sizeBytes: number;
}

export interface TransactionGrant {
  readonly kind: 'open';
  readonly number: number;
  /** False if the producer may have expired since, so that apply could not detect an ended transaction. */
  isValid(): boolean;
}

export type FoundTransaction =
  TransactionGrant | { readonly kind: 'refused'; readonly errorCode: ErrorCode; readonly message: string };

interface Asker {
  readonly request: TransactionRequest;
  readonly done: (found: FoundTransaction) => void;
}

interface Question {
  /** In order of arrival, at least one. */
  readonly askers: Asker[];
  readonly sinceMs: number;
  delayMs: number;
  timer: TimerHandle | undefined;
}

interface Granted {
  readonly producerEpoch: number;
  readonly grant: TransactionGrant;
}

export interface TransactionGateOptions {
  readonly producers: () => ProducerStates;
  readonly ask: AskTransaction;
  readonly topicId: string;
  readonly partition: number;
  readonly clock: Clock;
  readonly timers: Timers;
}

export class TransactionGate {
  readonly #options: TransactionGateOptions;
  /** By producer. */
  readonly #questions = new Map<number, Question>();
  readonly #granted = new Map<number, Granted>();
  #waitingBytes = 0;

  constructor(options: TransactionGateOptions) {
    this.#options = options;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Calls back once, in call order per producer. Synchronous if the transaction is cached. */
  find(request: TransactionRequest, done: (found: FoundTransaction) => void): void {
    const { producerId, producerEpoch, sizeBytes } = request;
    const question = this.#questions.get(producerId);
    if (question === undefined) {
      const grant = this.#grantOf(producerId, producerEpoch);
      if (grant !== undefined) return done(grant);
      if (producerEpoch < (this.#options.producers().epochOf(producerId) ?? 0)) {
        return done(refused(ErrorCode.INVALID_PRODUCER_EPOCH, 'A newer epoch of this producer was seen'));
      }
    }
    if (this.#waitingBytes + sizeBytes > WAITING_BYTES_MAX && this.#questions.size > 0) {
      return done(refused(ErrorCode.NOT_ENOUGH_REPLICAS, 'Too many bytes are waiting for transaction coordinators'));
    }
    this.#waitingBytes += sizeBytes;
    if (question !== undefined) question.askers.push({ request, done });
    else this.#ask(this.#hold([{ request, done }]));
  }

  /** Call when leadership is lost or the partition is deleted. */
  refuseWaiting(errorCode: ErrorCode, message: string): void {
    this.#granted.clear();
    const questions = [...this.#questions.values()];
    this.#questions.clear();
    for (const { askers, timer } of questions) {
      timer?.cancel();
      this.#answer(askers, refused(errorCode, message));
    }
  }

  /** Trusts only the coordinator: a transaction that is open in the log may have lost its marker in a recovery. */
  #grantOf(producerId: number, producerEpoch: number): TransactionGrant | undefined {
    const { endedNumber } = this.#options.producers().transactionsOf(producerId);
    const known = this.#granted.get(producerId);
    const isKnown = known?.producerEpoch === producerEpoch && known.grant.number > endedNumber && known.grant.isValid();
    if (isKnown) return known.grant;
    this.#granted.delete(producerId);
    return undefined;
  }

  /** `expiries` is the counter's value when the lookup was sent. */
  #grant(producerId: number, producerEpoch: number, number: number, expiries: number): TransactionGrant {
    const isValid = (): boolean => {
      const producers = this.#options.producers();
      return producers.expiries === expiries || producers.transactionsOf(producerId).openNumber === number;
    };
    const grant: TransactionGrant = { kind: 'open', number, isValid };
    if (this.#granted.size >= GRANTS_MAX) this.#granted.clear();
    this.#granted.set(producerId, { producerEpoch, grant });
    return grant;
  }

  #hold(askers: Asker[]): Question {
    const sinceMs = this.#options.clock.monotonicMs();
    const question: Question = { askers, sinceMs, delayMs: RETRY_MS_MIN, timer: undefined };
    this.#questions.set(askers[0]!.request.producerId, question);
    return question;
  }

  #ask(question: Question): void {
    const { producers, ask, topicId, partition } = this.#options;
    const { transactionalId, producerId, producerEpoch, isJoining } = question.askers[0]!.request;
    const { expiries } = producers();
    const isConfirmed = producers().epochOf(producerId) === undefined;
    const asked: TransactionLookup = {
      transactionalId,
      producerId,
      producerEpoch,
      topicId,
      partition,
      isJoining,
      isConfirmed,
    };
    ask(asked, (answer) => {
      if (this.#questions.get(producerId) === question) this.#answered(question, answer, expiries);
    });
  }

  #answered(question: Question, answer: TransactionLookupResult, expiries: number): void {
    const { producers } = this.#options;
    const { producerId, producerEpoch } = question.askers[0]!.request;
    if (answer.kind === 'refused') {
      return this.#end(question, refused(answer.errorCode, 'The transaction coordinator rejected the producer'));
    }
    const { endedNumber } = producers().transactionsOf(producerId);
    const isOpen = answer.kind === 'open' && answer.number > endedNumber && producers().expiries === expiries;
    if (!isOpen) return this.#askAgain(question);
    this.#end(question, this.#grant(producerId, producerEpoch, answer.number, expiries));
  }

  #askAgain(question: Question): void {
    const { clock, timers } = this.#options;
    const { delayMs } = question;
    if (clock.monotonicMs() + delayMs > question.sinceMs + PATIENCE_MS) {
      const message = "The producer's previous transaction is still ending, or its coordinator is unavailable";
      return this.#end(question, refused(ErrorCode.NOT_ENOUGH_REPLICAS, message), true);
    }
    question.delayMs = Math.min(delayMs * 2, RETRY_MS_MAX);
    question.timer = timers.after(delayMs, () => this.#ask(question));
  }

  /** A response covers one epoch. Waiting batches with another epoch start a new lookup. */
  #end({ askers }: Question, found: FoundTransaction, isForAll = false): void {
    const { producerId, producerEpoch } = askers[0]!.request;
    const other = isForAll ? -1 : askers.findIndex(({ request }) => request.producerEpoch !== producerEpoch);
    const answered = other === -1 ? askers : askers.slice(0, other);
    this.#questions.delete(producerId);
    const next = other === -1 ? undefined : this.#hold(askers.slice(other));
    this.#answer(answered, found);
    if (next !== undefined && this.#questions.get(producerId) === next) this.#ask(next);
  }

  #answer(askers: readonly Asker[], found: FoundTransaction): void {
    for (const { request } of askers) this.#waitingBytes -= request.sizeBytes;
    for (const { done } of askers) done(found);
  }
}

function refused(errorCode: ErrorCode, message: string): FoundTransaction {
  return { kind: 'refused', errorCode, message };
}
