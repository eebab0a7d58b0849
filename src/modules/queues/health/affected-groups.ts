import type { Finding } from '../../../admin-api/finding.ts';
import { aboutPartitions } from '../../../broker/findings/named.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import type { SharePartition } from '../share-partition.ts';

const GROUPS_MAX = 10;

interface AffectedGroup {
  /** The partition that the finding's cause and advice are about. */
  readonly first: SharePartition;
  about(predicate: string): Pick<Finding, 'problem' | 'partitions' | 'group'>;
}

export function byGroup(shares: readonly SharePartition[]): AffectedGroup[] {
  return [...Map.groupBy(shares, ({ host }) => host.groupId)].slice(0, GROUPS_MAX).map(([group, own]) => ({
    first: own[0]!,
    about: (predicate) => ({
      ...aboutPartitions(`Share group ${shortened(group)} ${predicate}`, own.map(partitionName).sort()),
      group,
    }),
  }));
}

export function partitionName({ host: { log } }: SharePartition): string {
  return `${log.topic}-${log.partition}`;
}
