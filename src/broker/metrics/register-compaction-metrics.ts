/** What compaction does on this broker. */
import type { Registry } from 'prom-client';
import { registerCounter, registerGauge } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

const SECONDS_PER_MS = 0.001;

export function registerCompactionMetrics(registry: Registry, { cleaner }: MetricSources): void {
  registerGauge(
    registry,
    {
      name: 'log_cleaner_behind_seconds',
      help: 'How long replicas of compacted topics have waited to be compacted as far as their leaders say; 0: none does',
      watch: 'hours: compacted topics grow. Raise `log.cleaner.io.max.bytes.per.second`',
    },
    () => (cleaner()?.behindMs ?? 0) * SECONDS_PER_MS,
  );
  const counters = {
    log_cleaner_runs_total: ['Times that a replica was compacted', 'runs'],
    log_cleaner_read_bytes_total: ['Bytes that were read for it', 'readBytes'],
    log_cleaner_removed_bytes_total: ['Bytes that went, as a later record has the same key', 'removedBytes'],
  } as const;
  for (const [name, [help, field]] of Object.entries(counters)) {
    registerCounter(registry, { name, help }, () => cleaner()?.metrics[field] ?? 0);
  }
}
