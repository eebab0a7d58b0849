/** The findings of `flotilla doctor`, as metrics. */
import type { Registry } from 'prom-client';
import type { Finding } from '../../admin-api/finding.ts';
import { PAUSE, registerGauge } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

export function registerProblemMetrics(registry: Registry, sources: MetricSources): void {
  registerGauge(
    registry,
    {
      name: 'problems',
      help: 'Problems that this broker detects, by code and severity; `flotilla doctor` explains them',
      watch: 'any with severity critical or warning: `flotilla doctor` says what to do',
    },
    function* () {
      const counts = new Map<string, { labels: Pick<Finding, 'code' | 'severity'>; value: number }>();
      for (const findings of sources.findProblemsInSteps()) {
        for (const { code, severity } of findings) {
          const sample = counts.get(`${code} ${severity}`) ?? { labels: { code, severity }, value: 0 };
          sample.value++;
          counts.set(`${code} ${severity}`, sample);
        }
        yield PAUSE;
      }
      yield* counts.values();
    },
  );
}
