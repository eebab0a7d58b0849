/**
 * What the partitions of a transaction and its coordinator say to each other. The coordinator is the leader of a partition of `__transaction_state` and may be on another broker.
 *
 * The number of a transaction is the Raft index of the entry that opened it there. Every message carries it, because an old client uses one identity for many transactions: a late, repeated or
 * reordered message can then never touch another transaction than its own.
 */
import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { LEVEL } from '../../std/feature-level.ts';

export const TRANSACTIONS_NEED_LEVEL = `Transactions need feature level ${LEVEL.transactions}: flotilla cluster raise`;

/** Who writes in which transaction. */
export interface TransactionIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly number: number;
}

/** Asked by the leader of a partition before it takes the first batch of a transaction. */
export interface TransactionQuestion {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** Base64url. */
  readonly topicId: string;
  readonly partition: number;
  /** The client relies on the partition being added by this question (Produce 12 on, TxnOffsetCommit 5 on). */
  readonly isJoining: boolean;
  /** The partition does not know the producer, so nothing here would notice an old number: the coordinator confirms by a quorum that its yes is not old. */
  readonly isConfirmed: boolean;
}

export type TransactionAnswer =
  | { readonly kind: 'open'; readonly number: number }
  /** The last transaction is still ending, or nobody coordinates now: ask again. */
  | { readonly kind: 'busy' }
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode };

/** Never throws, always answers, within a deadline of its own. */
export type AskTransaction = (question: TransactionQuestion, done: (answer: TransactionAnswer) => void) => void;

/** A decided transaction, for one partition. */
export interface TransactionEnd extends TransactionIdentity {
  readonly isCommitted: boolean;
  /** Term of the coordinator that says so, for tools. */
  readonly coordinatorTerm: number;
}

/** By producer id, the number of its transaction. */
export type CommittedTransactions = ReadonlyMap<number, number>;
