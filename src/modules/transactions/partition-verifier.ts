/**
 * Tells partition leaders a producer's transaction number, and adds partitions implicitly for KIP-890 clients.
 *
 * A deposed coordinator may return an old number, which the partition detects if it knows the producer. A rejection is
 * confirmed by a quorum first.
 */

import type { TransactionLookup, TransactionLookupResult } from '../../broker/partition/transaction.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Proposed, TransactionLog } from './transaction-log.ts';
import { identityRefusal, isIn, type TransactionState } from './transaction-state.ts';
import { isEnding } from './transactional-id.ts';

const BUSY: TransactionLookupResult = { kind: 'busy' };
/** Producers do not expect these codes in a Produce response. */
const UNAVAILABLE: ReadonlySet<ErrorCode> = new Set([ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE]);

export class PartitionVerifier {
  readonly #log: TransactionLog;
  readonly #state: TransactionState;
  readonly #stampMs: () => number;

  constructor(log: TransactionLog, state: TransactionState, stampMs: () => number) {
    this.#log = log;
    this.#state = state;
    this.#stampMs = stampMs;
  }

  /** All `questions` must be from one producer, so that one entry can add all of their partitions. */
  answer(questions: readonly TransactionLookup[]): Promise<TransactionLookupResult>[] {
    if (this.#log.availability() !== ErrorCode.NONE) return questions.map(() => Promise.resolve(BUSY));
    const judged = questions.map((question) => this.#judge(question));
    let added: Promise<TransactionLookupResult> | undefined;
    return questions.map((question, at) => {
      const answer = judged[at]!;
      if (answer === 'absent') {
        added ??= this.#add(questions.filter((_, each) => judged[each] === 'absent'));
        return added;
      }
      const needsQuorum = answer.kind === 'refused' || (answer.kind === 'open' && question.isConfirmed);
      return needsQuorum ? this.#confirm(question) : Promise.resolve(answer);
    });
  }

  /** `absent` means that the partition must be added now. */
  #judge(question: TransactionLookup): TransactionLookupResult | 'absent' {
    const known = this.#state.get(question.transactionalId);
    if (known === undefined) return { kind: 'refused', errorCode: ErrorCode.INVALID_PRODUCER_ID_MAPPING };
    const errorCode = identityRefusal(known, question);
    if (errorCode !== ErrorCode.NONE) return { kind: 'refused', errorCode };
    if (isIn(known, question, [question])) return { kind: 'open', number: known.number };
    // Even while the last transaction is ending, because its `settled` entry is usually in the log already.
    if (question.isJoining) return 'absent';
    return isEnding(known) ? BUSY : { kind: 'refused', errorCode: ErrorCode.TRANSACTION_ABORTABLE };
  }

  #confirm(question: TransactionLookup): Promise<TransactionLookupResult> {
    return new Promise((resolve) => {
      this.#log.confirmed((unavailable) => {
        const answer = unavailable === ErrorCode.NONE ? this.#judge(question) : BUSY;
        resolve(answer === 'absent' ? BUSY : answer);
      });
    });
  }

  async #add(partitions: readonly TransactionLookup[]): Promise<TransactionLookupResult> {
    const { transactionalId, producerId, producerEpoch } = partitions[0]!;
    const join = { transactionalId, identity: { producerId, producerEpoch }, partitions, timeMs: this.#stampMs() };
    const outcome = await new Promise<Proposed>((resolve) =>
      this.#log.write(() => ({ kind: 'join', ...join }), resolve),
    );
    if (outcome.kind === 'done') return { kind: 'open', number: outcome.number };
    return outcome.kind === 'unsettled' || UNAVAILABLE.has(outcome.errorCode) ? BUSY : outcome;
  }
}
