import type { Finding } from '../../admin-api/finding.ts';
import { bySeverity } from '../../admin-api/finding.ts';
import { transactionFindings } from '../../modules/transactions/transaction-findings.ts';
import { activityFindings } from './activity-findings.ts';
import { brokerFindings } from './broker-findings.ts';
import { clusterFindings } from './cluster-findings.ts';
import { placementFindings } from './placement-findings.ts';
import { producerFindings } from './producer-findings.ts';
import { storageFindings } from './storage-findings.ts';

export type ProblemSources = Parameters<typeof brokerFindings>[0] &
  Parameters<typeof clusterFindings>[0] &
  Parameters<typeof producerFindings>[0] &
  Parameters<typeof storageFindings>[0] &
  Parameters<typeof transactionFindings>[0] &
  Parameters<typeof activityFindings>[0];

/** All that is wrong as this broker sees it, the worst first. */
export function findProblems(sources: ProblemSources): readonly Finding[] {
  return [...findProblemsInSteps(sources)].flat().sort(bySeverity);
}

/** The same unsorted, for a caller that lets the event loop turn in between: most steps visit all partitions. */
export function* findProblemsInSteps(sources: ProblemSources): Generator<readonly Finding[]> {
  const finders = [
    clusterFindings,
    placementFindings,
    brokerFindings,
    activityFindings,
    producerFindings,
    storageFindings,
    transactionFindings,
  ];
  for (const find of finders) yield [...find(sources)];
}
