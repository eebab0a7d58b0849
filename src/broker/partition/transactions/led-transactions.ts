/** A partition leader's role in transactions: looks up a batch's transaction, and proposes transaction commands. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { ProposalOutcome, RaftGroup } from '../../../raft/raft-group.ts';
import type { Clock } from '../../../std/environment.ts';
import type { ProduceResult } from '../partition-log.ts';
import type { CommitVeto, TransactionEnd, TransactionIdentity, VetoCommit } from '../transaction.ts';
import { encodeEndTransactions, encodeTransactionalExtensionHeader } from './transaction-command.ts';
import {
  type FoundTransaction,
  TransactionGate,
  type TransactionGateOptions,
  type TransactionRequest,
} from './transaction-gate.ts';

/** The first Produce version that supports {@link ErrorCode.TRANSACTION_ABORTABLE}. */
const ABORTABLE_SINCE_VERSION = 11;

export interface LedTransactionsOptions extends Omit<TransactionGateOptions, 'ask'> {
  readonly group: Pick<RaftGroup, 'propose' | 'isReady'>;
  readonly clock: Clock;
  readonly abortsPerBlock: number;
  /** Without it, transactional batches are rejected. */
  readonly ask: TransactionGateOptions['ask'] | undefined;
  readonly vetoCommit: VetoCommit | undefined;
  /** The time for the next command. Undefined while the time is uncertain. */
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

  /** Bytes of batches that are waiting for a coordinator. */
  get waitingBytes(): number {
    return this.#gate?.waitingBytes ?? 0;
  }

  /** See {@link TransactionGate.find}. */
  find(request: TransactionRequest, done: (found: FoundTransaction) => void): void {
    if (this.#gate !== undefined) return this.#gate.find(request, done);
    done({
      kind: 'refused',
      errorCode: ErrorCode.INVALID_TXN_STATE,
      message: 'This broker has no transaction coordinator',
    });
  }

  /**
   * Holds back the rejection of a batch that conflicts with another of its open transaction, until the coordinator
   * knows. Responses keep their order, so the producer gets no later acknowledgement on which it could commit.
   */
  vetoingConflict(producerId: number, veto: CommitVeto, done: (result: ProduceResult) => void): typeof done {
    const { producers, vetoCommit } = this.#options;
    return (result) => {
      const isConflict =
        result.errorCode === ErrorCode.TRANSACTION_ABORTABLE &&
        producers().transactionsOf(producerId).openNumber === veto.number;
      if (isConflict && vetoCommit !== undefined) void vetoCommit(veto).then(() => done(result));
      else done(result);
    };
  }

  refuseWaiting(errorCode: ErrorCode, message: string): void {
    this.#gate?.refuseWaiting(errorCode, message);
  }

  /** Idempotent. Calls back after apply. INVALID_TXN_STATE, which is a bug, means that an earlier one is still open. */
  end(ends: readonly TransactionEnd[], done: (errorCode: ErrorCode) => void): void {
    const { group, clock, nextTimeMs, abortsPerBlock } = this.#options;
    if (!group.isReady) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const timeMs = nextTimeMs();
    group.propose(
      [encodeEndTransactions(timeMs ?? -1, timeMs ?? Math.round(clock.wallMs()), ends, abortsPerBlock)],
      (outcome) => done(outcome.kind === 'applied' ? (outcome.result as ErrorCode) : ErrorCode.NOT_LEADER_OR_FOLLOWER),
    );
  }

  /** Proposes an extension command that takes effect on commit. An applied outcome carries a TransactionalResult. */
  proposeExtension(
    transaction: TransactionIdentity,
    pieces: readonly Uint8Array[],
    done: (outcome: ProposalOutcome) => void,
  ): void {
    const { group, nextTimeMs } = this.#options;
    group.propose([encodeTransactionalExtensionHeader(nextTimeMs() ?? -1, transaction), ...pieces], done);
  }
}

/** Translates error codes that the client's Produce version does not support. */
export function inOlderCodes(apiVersion: number, done: (result: ProduceResult) => void): typeof done {
  return (result) => {
    const { errorCode } = result;
    if (errorCode === ErrorCode.PRODUCER_FENCED) done({ ...result, errorCode: ErrorCode.INVALID_PRODUCER_EPOCH });
    else if (errorCode === ErrorCode.TRANSACTION_ABORTABLE && apiVersion < ABORTABLE_SINCE_VERSION) {
      done({ ...result, errorCode: ErrorCode.INVALID_TXN_STATE });
    } else done(result);
  };
}
