/** Something that is wrong, or soon will be, in sentences for whoever has to mend it. */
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
  /** Of `broker-away`: which one. */
  readonly broker?: number;
}

const SEVERITIES = ['critical', 'warning', 'notice'] as const;

/** The worst first. */
export function bySeverity(some: Finding, other: Finding): number {
  return SEVERITIES.indexOf(some.severity) - SEVERITIES.indexOf(other.severity);
}

/** `orders-0, orders-3 and 5 more`. Internal topics come last: people know their own. */
export function named(names: readonly string[], most = 5): string {
  const isInternal = (name: string): number => Number(name.startsWith('__'));
  const shown = names
    .toSorted((some, other) => isInternal(some) - isInternal(other))
    .slice(0, most)
    .join(', ');
  return names.length <= most ? shown : `${shown} and ${names.length - most} more`;
}

/** "1 partition", "2 partitions" */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
