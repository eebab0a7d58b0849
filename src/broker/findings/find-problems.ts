import type { Finding } from '../../admin-api/finding.ts';
import { bySeverity } from '../../admin-api/finding.ts';
import { activityFindings } from './activity-findings.ts';
import { brokerFindings } from './broker-findings.ts';
import { clusterFindings } from './cluster-findings.ts';
import { replicaWorkFindings } from './long-work-findings.ts';
import { placementFindings } from './placement-findings.ts';
import { recompressionFindings } from './recompression-findings.ts';
import { retentionFindings } from './retention-findings.ts';
import { serialProducerFindings } from './serial-producer-findings.ts';

export type ProblemSources = Parameters<typeof brokerFindings>[0] &
  Parameters<typeof clusterFindings>[0] &
  Parameters<typeof recompressionFindings>[0] &
  Parameters<typeof retentionFindings>[0] &
  Parameters<typeof activityFindings>[0];

type Finders = readonly (() => Iterable<Finding>)[];

/** All findings of this broker, the worst first. */
export function findProblems(sources: ProblemSources, ofModules: Finders = []): readonly Finding[] {
  return [...findProblemsInSteps(sources, ofModules)].flat().sort(bySeverity);
}

/**
 * Yields unsorted findings in steps, so that the caller can let the event loop run. Most steps visit all partitions.
 */
export function* findProblemsInSteps(sources: ProblemSources, ofModules: Finders = []): Generator<readonly Finding[]> {
  const finders = [clusterFindings, placementFindings, brokerFindings, activityFindings, serialProducerFindings];
  for (const find of [...finders, recompressionFindings, retentionFindings, replicaWorkFindings, ...ofModules])
    yield [...find(sources)];
}
