import type { Registry } from 'prom-client';
import type { LimitMeter } from '../limits/limit-meter.ts';
import { PAUSE, registerCounter, registerGauge, type Sample } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

export function registerLimitMetrics(registry: Registry, { limits }: MetricSources): void {
  function* samples(read: (meter: LimitMeter) => number | undefined): Generator<Sample> {
    for (const meter of limits) {
      const value = read(meter);
      if (value !== undefined) yield { labels: { limit: meter.limit.name }, value };
      yield PAUSE;
    }
  }
  registerGauge(
    registry,
    {
      name: 'limit_used',
      help: 'Usage of each limit; for a limit per group, partition or address, the fullest one here',
    },
    () => samples((meter) => meter.usage()?.used),
  );
  registerGauge(registry, { name: 'limit_max', help: 'The maximum that applies to `flotilla_limit_used`' }, () =>
    samples((meter) => meter.usage()?.max),
  );
  registerCounter(
    registry,
    { name: 'limit_rejections_total', help: 'Requests and connections that a limit rejected', watch: 'any increase' },
    () => samples((meter) => meter.rejections),
  );
  registerCounter(
    registry,
    { name: 'limit_evictions_total', help: 'Connections, sessions and the like that were evicted to make room' },
    () => samples((meter) => meter.evictions),
  );
  registerGauge(
    registry,
    {
      name: 'limit_warning',
      help: '1 while `flotilla doctor` has a warning or a critical finding about the limit',
      watch: '1: the finding names the heaviest user',
    },
    () => samples((meter) => Number((meter.severityAt(meter.usage()) ?? 'notice') !== 'notice')),
  );
}
