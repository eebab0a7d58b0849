/**
 * Where the leader of a partition finds out which transaction a producer writes in. The coordinator is asked once for each transaction; what the producer sends meanwhile waits behind the question, and others pass.
 *
 * Memory of the leader, not state: an answer may be old when it comes. Apply refuses what belongs to a transaction that has ended; what it could not notice, because the producer was forgotten since, is asked again here.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Clock, TimerHandle, Timers } from '../../../std/environment.ts';
import type { ProducerStates } from '../producer-states.ts';
import type { AskTransaction, TransactionAnswer, TransactionQuestion } from '../transaction.ts';

/** Between two questions while the last transaction is ending, doubling up to the second. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 160;
/** Then all that wait are refused, in order; clients repeat them. */
const PATIENCE_MS = 2_000;
/** Of batches that wait for answers. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** A transaction that is asked for again costs a question and no more. */
const GRANTS_MAX = 10_000;

export interface TransactionRequest {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** See {@link TransactionQuestion}. */
  readonly isJoining: boolean;
  /** That are held until the answer. */
  readonly sizeBytes: number;
}

/** The transaction that a producer writes in. */
export interface TransactionGrant {
  readonly kind: 'open';
  readonly number: number;
  /** False: the producer was forgotten since, so that nothing would notice that the transaction has ended. */
  isValid(): boolean;
}

export type FoundTransaction =
  | TransactionGrant
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode; readonly message: string };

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

  /** Calls back once, at once where the transaction is known, and in the order of calls for each producer. */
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
      return done(refused(ErrorCode.NOT_ENOUGH_REPLICAS, 'Too many bytes wait for the coordinators of transactions'));
    }
    this.#waitingBytes += sizeBytes;
    if (question !== undefined) question.askers.push({ request, done });
    else this.#ask(this.#hold([{ request, done }]));
  }

  /** Answers everything that waits: this broker does not lead, or the partition is gone. */
  refuseWaiting(errorCode: ErrorCode, message: string): void {
    this.#granted.clear();
    const questions = [...this.#questions.values()];
    this.#questions.clear();
    for (const { askers, timer } of questions) {
      timer?.cancel();
      this.#answer(askers, refused(errorCode, message));
    }
  }

  /** Only what the coordinator told this leader: a transaction that is open in the log may have lost its marker to a recovery. */
  #grantOf(producerId: number, producerEpoch: number): TransactionGrant | undefined {
    const { endedNumber } = this.#options.producers().transactionsOf(producerId);
    const known = this.#granted.get(producerId);
    const isKnown = known?.producerEpoch === producerEpoch && known.grant.number > endedNumber && known.grant.isValid();
    if (isKnown) return known.grant;
    this.#granted.delete(producerId);
    return undefined;
  }

  /** `expiries`: as they were when the transaction was known to go on. */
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
    const asked: TransactionQuestion = {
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

  #answered(question: Question, answer: TransactionAnswer, expiries: number): void {
    const { producers } = this.#options;
    const { producerId, producerEpoch } = question.askers[0]!.request;
    if (answer.kind === 'refused') {
      return this.#end(question, refused(answer.errorCode, 'The coordinator of the transaction refuses the producer'));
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
      const message = 'The last transaction of the producer is still ending, or nobody coordinates it now';
      return this.#end(question, refused(ErrorCode.NOT_ENOUGH_REPLICAS, message), true);
    }
    question.delayMs = Math.min(delayMs * 2, RETRY_MS_MAX);
    question.timer = timers.after(delayMs, () => this.#ask(question));
  }

  /** The answer is for the epoch that was asked for. What the producer sent with another one behind it is a question of its own. */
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
