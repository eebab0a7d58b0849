/** What the leader of a partition does for transactions: finds out what a batch belongs to, and proposes ends and what belongs to a transaction without being a record. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { ProposalOutcome, RaftGroup } from '../../../raft/raft-group.ts';
import type { Clock } from '../../../std/environment.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import type { ProduceResult } from '../partition-log.ts';
import { TRANSACTIONS_NEED_LEVEL, type TransactionEnd, type TransactionIdentity } from '../transaction.ts';
import { encodeEndTransactions, encodeTransactionalExtensionHeader } from './transaction-command.ts';
import {
  type FoundTransaction,
  TransactionGate,
  type TransactionGateOptions,
  type TransactionRequest,
} from './transaction-gate.ts';

/** Produce says {@link ErrorCode.TRANSACTION_ABORTABLE} from this version on. */
const ABORTABLE_SINCE_VERSION = 11;

export interface LedTransactionsOptions extends Omit<TransactionGateOptions, 'ask'> {
  readonly group: Pick<RaftGroup, 'propose' | 'isReady'>;
  readonly clock: Clock;
  readonly featureLevel: () => number;
  /** Undefined: nobody coordinates transactions. */
  readonly ask: TransactionGateOptions['ask'] | undefined;
  /** Of the next command; undefined while it is in doubt. */
  readonly nextTimeMs: () => number | undefined;
}

export class LedTransactions {
  readonly #options: LedTransactionsOptions;
  readonly #gate: TransactionGate | undefined;

  constructor(options: LedTransactionsOptions) {
    this.#options = options;
    const { ask } = options;
    this.#gate = ask && new TransactionGate({ ...options, ask });
  }

  /** Of batches that wait for an answer of a coordinator. */
  get waitingBytes(): number {
    return this.#gate?.waitingBytes ?? 0;
  }

  /** See {@link TransactionGate.find}. */
  find(request: TransactionRequest, done: (found: FoundTransaction) => void): void {
    if (this.#gate !== undefined && this.#options.featureLevel() >= LEVEL.transactions) {
      return this.#gate.find(request, done);
    }
    done({ kind: 'refused', errorCode: ErrorCode.INVALID_TXN_STATE, message: TRANSACTIONS_NEED_LEVEL });
  }

  refuseWaiting(errorCode: ErrorCode, message: string): void {
    this.#gate?.refuseWaiting(errorCode, message);
  }

  /** Tells when all are applied, those that had been before included. INVALID_TXN_STATE: one contradicts what is open, which must not happen. */
  end(ends: readonly TransactionEnd[], done: (errorCode: ErrorCode) => void): void {
    const { group, clock, nextTimeMs } = this.#options;
    if (!group.isReady) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const timeMs = nextTimeMs();
    group.propose([encodeEndTransactions(timeMs ?? -1, timeMs ?? Math.round(clock.wallMs()), ends)], (outcome) =>
      done(outcome.kind === 'applied' ? (outcome.result as ErrorCode) : ErrorCode.NOT_LEADER_OR_FOLLOWER),
    );
  }

  /** As a command of the extension that counts when the transaction is committed. An applied outcome carries a TransactionalResult. */
  proposeExtension(
    transaction: TransactionIdentity,
    pieces: readonly Uint8Array[],
    done: (outcome: ProposalOutcome) => void,
  ): void {
    const { group, nextTimeMs } = this.#options;
    group.propose([encodeTransactionalExtensionHeader(nextTimeMs() ?? -1, transaction), ...pieces], done);
  }
}

/** Answers a producer in the codes that its version of Produce knows. */
export function inOlderCodes(apiVersion: number, done: (result: ProduceResult) => void): typeof done {
  return (result) => {
    const { errorCode } = result;
    if (errorCode === ErrorCode.PRODUCER_FENCED) done({ ...result, errorCode: ErrorCode.INVALID_PRODUCER_EPOCH });
    else if (errorCode === ErrorCode.TRANSACTION_ABORTABLE && apiVersion < ABORTABLE_SINCE_VERSION) {
      done({ ...result, errorCode: ErrorCode.INVALID_TXN_STATE });
    } else done(result);
  };
}
