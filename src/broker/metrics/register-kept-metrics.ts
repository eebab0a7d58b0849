import type { Registry } from 'prom-client';
import { registerCounter, registerGauge } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

export function registerKeptMetrics(registry: Registry, { collector }: MetricSources): void {
  registerCounter(
    registry,
    { name: 'kept_batch_bytes_total', help: 'Batches that stayed in kept WAL segments instead of being written again' },
    () => collector.batchBytes,
  );
  registerGauge(registry, { name: 'kept_bytes', help: 'Size of all kept WAL segments' }, () => collector.keptBytes);
  registerGauge(
    registry,
    { name: 'kept_dead_bytes', help: 'Bytes in kept WAL segments that neither a partition nor the WAL needs' },
    () => collector.deadBytes,
  );
  registerGauge(
    registry,
    {
      name: 'kept_overdue_bytes',
      help: 'Dead bytes that are being collected at full speed',
      watch: 'growing for an hour: the disk is too slow for this mix of retention times',
    },
    () => collector.overdueBytes,
  );
  registerCounter(
    registry,
    { name: 'kept_collected_bytes_total', help: 'Dead bytes that were freed' },
    () => collector.totals.collectedBytes,
  );
  registerCounter(
    registry,
    { name: 'kept_filled_bytes_total', help: 'Live bytes that were written to partition files to free them' },
    () => collector.totals.filledBytes,
  );
}
