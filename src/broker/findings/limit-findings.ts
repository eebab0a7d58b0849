import type { Finding } from '../../admin-api/finding.ts';
import type { MetadataState } from '../cluster/metadata/metadata-state.ts';
import {
  METADATA_LIMITS,
  type MetadataAmounts,
  type MetadataLimit,
  metadataUsage,
} from '../cluster/metadata/metadata-usage.ts';

const NEAR = 0.9;

/** A client whose topic is not auto-created gets no message, so this is where an operator learns the reason. */
export function* limitFindings(state: MetadataState, limits: MetadataAmounts): Generator<Finding> {
  const usage = metadataUsage(state);
  for (const limit of Object.keys(METADATA_LIMITS) as MetadataLimit[]) {
    if (usage[limit] < NEAR * limits[limit]) continue;
    yield {
      code: 'metadata-limit',
      severity: 'warning',
      problem: `The cluster has ${usage[limit]} ${METADATA_LIMITS[limit]}, and ${limit} is ${limits[limit]}`,
      cause: 'The cluster has outgrown the limit, or a client keeps adding to it',
      consequence: 'Requests that would exceed the limit are rejected, including the auto-creation of topics',
      remedy: `Look for such a client in the audit log, or raise ${limit} on every broker`,
    };
  }
}
