/** Transactions that this broker coordinates, and what they hold back in the partitions that it leads. */
import type { Registry } from 'prom-client';
import { registerCounter, registerGauge } from '../../broker/metrics/collected-metric.ts';
import type { MetricSources } from '../../broker/metrics/metric-sources.ts';
import { sumOf } from '../../broker/metrics/sum-of.ts';

const SECONDS_PER_MS = 0.001;

export function registerTransactionMetrics(registry: Registry, { transactions, cluster }: MetricSources): void {
  registerGauge(
    registry,
    {
      name: 'transactions_open',
      help: 'Transactions coordinated here, by state: ongoing, or decided and not yet in all of their partitions',
    },
    () => {
      const all = transactions?.unfinished() ?? [];
      return ['ongoing', 'committing', 'aborting'].map((state) => ({
        labels: { state },
        value: sumOf(all, ({ status }) => Number(status === state)),
      }));
    },
  );
  registerGauge(
    registry,
    { name: 'transaction_oldest_age_seconds', help: 'Time since the oldest of them began; 0: there is none' },
    () => (transactions?.unfinished() ?? []).reduce((most, { ageMs }) => Math.max(most, ageMs), 0) * SECONDS_PER_MS,
  );
  registerCounter(
    registry,
    {
      name: 'transactions_total',
      help: 'Transactions that were decided here, by outcome: committed, aborted or timed_out',
    },
    () => Object.entries(transactions?.outcomes ?? {}).map(([outcome, value]) => ({ labels: { outcome }, value })),
  );
  registerGauge(
    registry,
    {
      name: 'partition_last_stable_offset_lag',
      help: 'Offsets from the first open transaction to the end, which readers of committed records wait for; of partitions led here that have one',
    },
    function* () {
      for (const { isLeader, topic, partition, highWatermark, lastStableOffset } of cluster.partitions()) {
        const value = highWatermark - lastStableOffset;
        if (isLeader && value > 0) yield { labels: { topic, partition }, value };
      }
    },
  );
}
