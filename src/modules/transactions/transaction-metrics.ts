/** Metrics of the transactions coordinated here, and of the records they hold back in partitions led here. */
import type { Registry } from 'prom-client';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { MetricTable } from '../../broker/metrics/collected-metric.ts';
import { registerCounter, registerGauge } from '../../broker/metrics/collected-metric.ts';
import { sumOf } from '../../broker/metrics/sum-of.ts';
import type { TransactionCoordinator } from './transaction-coordinator.ts';

const SECONDS_PER_MS = 0.001;

export interface TransactionSources {
  readonly transactions: TransactionCoordinator;
  readonly cluster: Cluster;
}

export const TRANSACTION_METRICS: MetricTable<TransactionSources> = { title: 'Transactions', register };

function register(registry: Registry, { transactions, cluster }: TransactionSources): void {
  registerGauge(
    registry,
    {
      name: 'transactions_open',
      help: 'Open transactions coordinated here, by state: ongoing, or decided with markers still to write',
      watch: '`committing` or `aborting` for long: a partition has no quorum',
    },
    () => {
      const all = transactions.unfinished();
      return ['ongoing', 'committing', 'aborting'].map((state) => ({
        labels: { state },
        value: sumOf(all, ({ status }) => Number(status === state)),
      }));
    },
  );
  registerGauge(
    registry,
    {
      name: 'transaction_oldest_age_seconds',
      help: 'Age of the oldest open transaction coordinated here; 0 if there is none',
      watch: 'longer than your producers need: a [hanging transaction](transactions.md#a-transaction-hangs)',
    },
    () => transactions.unfinished().reduce((most, { ageMs }) => Math.max(most, ageMs), 0) * SECONDS_PER_MS,
  );
  registerCounter(
    registry,
    {
      name: 'transactions_total',
      help: 'Transactions that were decided here, by outcome: committed, aborted or timed_out',
      watch: '`timed_out` increases: producers are crashing, or their `transaction.timeout.ms` is too short',
    },
    () => Object.entries(transactions.outcomes).map(([outcome, value]) => ({ labels: { outcome }, value })),
  );
  registerGauge(
    registry,
    {
      name: 'partition_last_stable_offset_lag',
      help: 'High watermark minus last stable offset, which read_committed consumers cannot read yet, for partitions led here with an open transaction',
      watch: 'growth',
    },
    function* () {
      for (const { isLeader, topic, partition, highWatermark, lastStableOffset } of cluster.partitions()) {
        const value = highWatermark - lastStableOffset;
        if (isLeader && value > 0) yield { labels: { topic, partition }, value };
      }
    },
  );
}
