/** One producer's transaction state: enough to reject late batches and those of the wrong transaction. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';

export interface ProducerTransactions {
  /** 0 if no transaction is open. */
  openNumber: number;
  /** Batches of this transaction and earlier ones are rejected. */
  endedNumber: number;
  /** The Raft index at which it ended. */
  endedIndex: number;
  /** The transaction of the remembered batches, or 0. */
  writtenNumber: number;
  /** The term of the coordinator that ended the last transaction, for tools. -1 if unknown. */
  coordinatorTerm: number;
}

export const NO_TRANSACTIONS: Readonly<ProducerTransactions> = {
  openNumber: 0,
  endedNumber: 0,
  endedIndex: 0,
  writtenNumber: 0,
  coordinatorTerm: -1,
};

/** The error for a write in transaction `number` (0: none) if that has ended or another is open. */
export function transactionFault(
  { openNumber, endedNumber }: Readonly<ProducerTransactions>,
  number: number,
  isSameEpoch: boolean,
): ErrorCode | undefined {
  if (number === 0) return openNumber === 0 ? undefined : ErrorCode.INVALID_TXN_STATE;
  const isOther = openNumber !== 0 && (openNumber !== number || !isSameEpoch);
  return number <= endedNumber || isOther ? ErrorCode.TRANSACTION_ABORTABLE : undefined;
}
