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
  /** The kind of long work, such as `copying` or `compacting`. Its progress is the cause. */
  readonly activity?: string;
  /** The broker that the finding is about, if it is about one. */
  readonly broker?: number;
  /** The group that the finding is about, if it is about one. */
  readonly group?: string;
  /** Up to 100 affected partitions, as `topic-0`. If present, `problem` lists some of them after its last colon. */
  readonly partitions?: readonly string[];
  /** The command that `remedy` ends with. Words in capitals are placeholders. */
  readonly command?: string;
}

export type Advice = Pick<Finding, 'remedy' | 'command'>;

export function advise(text: string, command: string): Advice {
  return { remedy: `${text}: ${command}`, command };
}

const CODES_BY_TRAIT = {
  stopsWrites: ['no-leader', 'too-few-replicas', 'taken-over', 'disk-full', 'wal-disk-full'],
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
