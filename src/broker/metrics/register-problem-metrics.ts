/** The findings of `flotilla doctor`, as metrics. */
import type { Registry } from 'prom-client';
import type { Finding } from '../../admin-api/finding.ts';
import { PAUSE, registerGauge } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

type Problem = Pick<Finding, 'code' | 'severity'>;

export function registerProblemMetrics(registry: Registry, sources: MetricSources): void {
  registerGauge(
    registry,
    {
      name: 'problems',
      help: 'Problems that this broker detects, by code and severity; `flotilla doctor` explains them',
      watch: 'any with severity critical or warning: `flotilla doctor` says what to do',
    },
    function* () {
      const counts = new Map<string, { labels: Problem; value: number }>();
      for (const findings of problemsInSteps(sources)) {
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

/** A limit's whole finding names the heaviest user, which takes a pass over everything that the limit counts. */
function* problemsInSteps(sources: MetricSources): Generator<readonly Problem[]> {
  yield* sources.findProblemsInSteps();
  for (const meter of sources.limits) {
    const severity = meter.severityAt(meter.usage());
    yield severity === undefined ? [] : [{ code: meter.limit.code, severity }];
  }
}
