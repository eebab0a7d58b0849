import type { Registry } from 'prom-client';
import { registerCounter, registerGauge } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

const SECONDS_PER_MS = 0.001;

export function registerRecompressionMetrics(registry: Registry, { recompressor }: MetricSources): void {
  const counters = {
    recompression_batches_total: ['Batches that were converted to the compression.type of their topic', 'batches'],
    recompression_in_bytes_total: ['Bytes of those batches as they arrived', 'bytesIn'],
    recompression_out_bytes_total: ['Bytes of those batches afterwards', 'bytesOut'],
    recompression_thread_failures_total: [
      'Times that the recompression thread failed',
      'threadFailures',
      'any increase',
    ],
  } as const;
  for (const [name, [help, field, watch]] of Object.entries(counters)) {
    registerCounter(registry, { name, help, watch }, () => recompressor?.metrics[field] ?? 0);
  }
  registerCounter(
    registry,
    {
      name: 'recompression_busy_seconds_total',
      help: 'Time during which the recompression thread had work',
      watch: "a rate near 1: the thread limits producers. Let them use the topic's codec",
    },
    () => (recompressor?.metrics.busyMs ?? 0) * SECONDS_PER_MS,
  );
  registerGauge(
    registry,
    { name: 'recompression_waiting_bytes', help: 'Bytes of batches that wait for the recompression thread' },
    () => recompressor?.waitingBytes ?? 0,
  );
}
