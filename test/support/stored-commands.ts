/** Partition commands that no leader writes any more, and that stored logs still have. */
import { COMMON_BYTES, commandHeader } from '../../src/broker/partition/command-header.ts';
import { writeInt64 } from '../../src/broker/partition/log/stored-batch.ts';
import type { TransactionEnd } from '../../src/broker/partition/transaction.ts';
import { type EndRules, encodeEndTransactions } from '../../src/broker/partition/transactions/transaction-command.ts';

const KIND = { expireProducers: 3, swept: 9, endTransactions: 31, endTransactionsKeepingTerms: 34 };
const BLOCK_SIZE_BYTES = 4;

export function encodeExpireProducers(timeMs: number, beforeMs: number, beforeOffset: number): Uint8Array {
  const bytes = commandHeader(KIND.expireProducers, timeMs, 16);
  writeInt64(bytes, COMMON_BYTES, beforeMs);
  writeInt64(bytes, COMMON_BYTES + 8, beforeOffset);
  return bytes;
}

export function encodeSwept(timeMs: number, throughIndex: number): Uint8Array {
  const bytes = commandHeader(KIND.swept, timeMs, 8);
  writeInt64(bytes, COMMON_BYTES, throughIndex);
  return bytes;
}

/** The kind of command that has these rules. */
export function encodeEndsBy(
  timeMs: number,
  stampMs: number,
  ends: readonly TransactionEnd[],
  { keepsTerms, blockSize }: EndRules = {},
): Uint8Array {
  const bytes = encodeEndTransactions(timeMs, stampMs, ends, blockSize ?? 0);
  if (blockSize !== undefined) return bytes;
  bytes[1] = keepsTerms ? KIND.endTransactionsKeepingTerms : KIND.endTransactions;
  return bytes.subarray(0, -BLOCK_SIZE_BYTES);
}
