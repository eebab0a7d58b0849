import type { BrokerLoad } from '../../admin-api/doctor.ts';
import type { HistogramView } from '../../std/histogram.ts';
import type { ProcessFacts } from './metric-sources.ts';

export function brokerLoad(
  { startTimeSeconds, cpuSeconds }: ProcessFacts,
  flushes: HistogramView,
  freeBytesMin: number,
): BrokerLoad {
  return {
    startedAtMs: startTimeSeconds && Math.round(startTimeSeconds * 1000),
    cpuMs: Math.round(cpuSeconds * 1000),
    flushes: { boundsMs: flushes.bounds, counts: [...flushes.counts] },
    freeBytesMin,
  };
}
