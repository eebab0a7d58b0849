import type { Finding } from '../../admin-api/finding.ts';

/**
 * Something that clients can use up. Each one that a file named `…-limits.ts` exports gets a row in docs/limits.md.
 * A `LimitMeter` gives it metrics, a finding and the alert.
 */
export interface Limit {
  /** The `limit` label of its metrics. */
  readonly name: string;
  /** The finding's code. Related limits can share one. */
  readonly code: string;
  /** What is counted, in the plural. */
  readonly unit: string;
  /** What has a count of its own: `cluster`, `broker`, `partition`, `group` and so on. */
  readonly per: string;
  /** The property that sets the maximum, or the maximum itself if it is fixed. */
  readonly setBy: string | number;
  /** The default is `warning`. A `notice` fires no alert, and suits a limit at which clients get no errors. */
  readonly severity?: Finding['severity'];
  /** Why it usually fills up. */
  readonly cause: string;
  /** What happens at the limit. */
  readonly consequence: string;
  readonly remedy: string;
  /** The command that `remedy` ends with. */
  readonly command?: string;
}
