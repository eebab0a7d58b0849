import type { Finding } from '../../admin-api/finding.ts';

const PARTITIONS_MAX = 100;

/** `orders-0, orders-3 and 5 more`. Internal topics come last, because users recognize their own. */
export function named(names: readonly string[], most = 5): string {
  const isInternal = (name: string): number => Number(name.startsWith('__'));
  const shown = names
    .toSorted((some, other) => isInternal(some) - isInternal(other))
    .slice(0, most)
    .join(', ');
  return names.length <= most ? shown : `${shown} and ${names.length - most} more`;
}

export function aboutPartitions(problem: string, names: readonly string[]): Pick<Finding, 'problem' | 'partitions'> {
  return { problem: `${problem}: ${named(names)}`, partitions: names.slice(0, PARTITIONS_MAX) };
}
