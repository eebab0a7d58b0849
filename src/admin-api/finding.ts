/** Something that is wrong, or soon will be, in sentences for an operator. */
export interface Finding {
  /** For scripts, alerts and pages: it never changes its meaning. */
  readonly code: string;
  /** `critical`: records are rejected or may be lost. `warning`: one more failure would cause that. */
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

const CODES_BY_TRAIT = {
  stopsWrites: ['no-leader', 'too-few-replicas', 'taken-over', 'disk-full'],
  healsByItself: ['replicas-behind', 'barred-replicas', 'next-failure-stops-writes'],
  /** From a broker that is cut off from its peers, these say nothing about the cluster. */
  needsPeers: ['no-controller', 'no-leader', 'move-waits'],
};

export function hasTrait({ code }: Pick<Finding, 'code'>, trait: keyof typeof CODES_BY_TRAIT): boolean {
  return CODES_BY_TRAIT[trait].includes(code);
}

const SEVERITIES = ['critical', 'warning', 'notice'] as const;

/** The worst first. */
export function bySeverity(some: Finding, other: Finding): number {
  return SEVERITIES.indexOf(some.severity) - SEVERITIES.indexOf(other.severity);
}
