/** Something that is wrong, or soon will be, in sentences for an operator. */
export interface Finding {
  /** For scripts, alerts and pages: it never changes its meaning. */
  readonly code: string;
  /** critical: records are refused or may be lost. warning: they will be if one more thing happens. notice: good to know. */
  readonly severity: 'critical' | 'warning' | 'notice';
  /** With the names of topics and brokers. */
  readonly problem: string;
  readonly cause: string;
  /** What happens if nobody does anything. */
  readonly consequence: string;
  readonly remedy: string;
  /** The broker that a `broker-away` finding is about. */
  readonly broker?: number;
}
