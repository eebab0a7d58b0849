/** Reports transactions coordinated here that block `read_committed` consumers. */

import type { Finding } from '../../admin-api/finding.ts';
import { advise } from '../../admin-api/finding.ts';
import { named } from '../../broker/findings/named.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import type { UnfinishedTransaction } from './transaction-coordinator.ts';
import type { TransactionSources } from './transaction-metrics.ts';

/** Twice the clients' default transaction timeout. */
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
      cause: 'A producer has crashed or is stuck in a transaction, or commits rarely',
      consequence: `Consumers with read_committed, retention, compaction and the export are waiting in ${topicsOf(open)}. The transaction of ${transactionalId} times out in ${Math.max(0, Math.ceil((timeoutMs - ageMs) / 1000))} s`,
      ...advise(
        'Restart the producer. If it is gone for good',
        flotillaCommand('transactions', 'abort', { operand: transactionalId }),
      ),
    };
  }
  const ending = all.filter(({ status, unchangedMs }) => status !== 'ongoing' && unchangedMs > ENDING_MAX_MS);
  if (ending[0] !== undefined) {
    yield {
      code: 'transaction-not-ending',
      severity: 'warning',
      problem: `${subjectOf(ending)} decided, but some partitions have no marker yet`,
      cause: `A partition of ${topicsOf(ending)} has no quorum, or broker ${cluster.brokerId} cannot reach its leader`,
      consequence:
        'The producer cannot begin another transaction. The decision is durable, and the markers are being retried',
      ...advise(
        "Bring these partitions' brokers back online. To list the partitions",
        flotillaCommand('transactions', 'describe', { operand: ending[0].transactionalId }),
      ),
    };
  }
}

function subjectOf(some: readonly UnfinishedTransaction[]): string {
  const ids = named(some.map(({ transactionalId }) => transactionalId));
  return some.length === 1 ? `The transaction of ${ids} is` : `The transactions of ${ids} are`;
}
