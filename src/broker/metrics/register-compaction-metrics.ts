import type { Registry } from 'prom-client';
import { registerCounter, registerGauge } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

const SECONDS_PER_MS = 0.001;

export function registerCompactionMetrics(registry: Registry, { cleaner }: MetricSources): void {
  registerGauge(
    registry,
    {
      name: 'log_cleaner_behind_seconds',
      help: 'How long replicas have waited to compact up to the offset set by their leaders; 0 if none is waiting',
      watch: 'hours: compacted topics grow. Raise `log.cleaner.io.max.bytes.per.second`',
    },
    () => (cleaner()?.behindMs ?? 0) * SECONDS_PER_MS,
  );
  const counters = {
    log_cleaner_runs_total: ['Compaction runs on replicas of this broker', 'runs'],
    log_cleaner_read_bytes_total: ['Bytes read by compaction', 'readBytes'],
    log_cleaner_removed_bytes_total: ['Bytes removed by compaction', 'removedBytes'],
  } as const;
  for (const [name, [help, field]] of Object.entries(counters)) {
    registerCounter(registry, { name, help }, () => cleaner()?.metrics[field] ?? 0);
  }
}
