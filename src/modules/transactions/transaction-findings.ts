/** Transactions that keep readers of committed records waiting, of those that this broker coordinates. */

import type { Finding } from '../../admin-api/finding.ts';
import { named } from '../../broker/findings/named.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import type { UnfinishedTransaction } from './transaction-coordinator.ts';
import type { TransactionSources } from './transaction-metrics.ts';

/** Twice the time-out that clients ask for unless told otherwise. */
const OPEN_MAX_MS = 120_000;
const ENDING_MAX_MS = 30_000;

export function* transactionFindings({ transactions, cluster }: TransactionSources): Generator<Finding> {
  const all = transactions.unfinished().sort((a, b) => b.ageMs - a.ageMs);
  const topicsOf = (some: readonly UnfinishedTransaction[]): string => {
    const topicIds = new Set(some.flatMap(({ partitions }) => partitions.map(({ topicId }) => topicId)));
    return named([...topicIds].map((topicId) => cluster.image.topicById(topicId)?.name ?? 'a deleted topic'));
  };
  const open = all.filter(({ status, ageMs }) => status === 'ongoing' && ageMs > OPEN_MAX_MS);
  if (open[0] !== undefined) {
    const { transactionalId, ageMs, timeoutMs } = open[0];
    yield {
      code: 'transaction-hanging',
      severity: 'warning',
      problem: `${subjectOf(open)} open, ${open.length === 1 ? '' : 'the oldest '}for ${Math.floor(ageMs / 60_000)} minutes`,
      cause: 'A producer died or hangs in the middle of a transaction, or commits rarely',
      consequence: `Readers of committed records, retention, compaction and the export wait in ${topicsOf(open)}. The time-out of ${transactionalId} is in ${Math.max(0, Math.ceil((timeoutMs - ageMs) / 1000))} s`,
      remedy: `Start the producer again. If it is gone for good: ${flotillaCommand('transactions', 'abort', { operand: transactionalId })}`,
    };
  }
  const ending = all.filter(({ status, unchangedMs }) => status !== 'ongoing' && unchangedMs > ENDING_MAX_MS);
  if (ending[0] !== undefined) {
    yield {
      code: 'transaction-not-ending',
      severity: 'warning',
      problem: `${subjectOf(ending)} decided, but not all partitions know it`,
      cause: `A partition of ${topicsOf(ending)} has no quorum, or broker ${cluster.brokerId} does not reach its leader`,
      consequence:
        'The producer can begin no other transaction. The decision is safe, and is delivered when that is possible',
      remedy: `Bring the brokers of these partitions back: ${flotillaCommand('transactions', 'describe', { operand: ending[0].transactionalId })}`,
    };
  }
}

function subjectOf(some: readonly UnfinishedTransaction[]): string {
  const ids = named(some.map(({ transactionalId }) => transactionalId));
  return some.length === 1 ? `The transaction of ${ids} is` : `The transactions of ${ids} are`;
}
