/**
 * Messages between a transaction's partitions and its coordinator, the leader of a `__transaction_state` partition.
 *
 * A transaction's number is the Raft index of the coordinator entry that opened it. Old clients reuse one id and epoch
 * for many transactions, so every message carries the number. A late or duplicate message then cannot affect another.
 */
import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';

/** From this Produce version on, clients do not send AddPartitionsToTxn first. */
export const JOINING_SINCE_VERSION = 12;

export interface TransactionIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly number: number;
}

/** Sent by a partition leader before it accepts a transaction's first batch. */
export interface TransactionLookup {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** Base64url. */
  readonly topicId: string;
  readonly partition: number;
  /** This request also adds the partition to the transaction (Produce v12+, TxnOffsetCommit v5+). */
  readonly isJoining: boolean;
  /** Requests a quorum read, because the partition does not know the producer and cannot detect a stale number. */
  readonly isConfirmed: boolean;
}

export type TransactionLookupResult =
  | { readonly kind: 'open'; readonly number: number }
  /** The previous transaction is still ending, or there is no coordinator. Retry. */
  | { readonly kind: 'busy' }
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode };

/** Never throws, and always calls back within its own timeout. */
export type AskTransaction = (question: TransactionLookup, done: (answer: TransactionLookupResult) => void) => void;

/** Sent by a partition leader that has found two different batches with one sequence in a transaction. */
export interface CommitVeto {
  readonly transactionalId: string;
  readonly number: number;
}

/** Resolves when the coordinator has stored the veto, or has been unavailable for a long time. Never rejects. */
export type VetoCommit = (veto: CommitVeto) => Promise<void>;

/** A decided transaction, for one partition. */
export interface TransactionEnd extends TransactionIdentity {
  readonly isCommitted: boolean;
  /** Written to the marker, for tools. */
  readonly coordinatorTerm: number;
}

/** Maps producer ids to transaction numbers. */
export type CommittedTransactions = ReadonlyMap<number, number>;
