/** How much of their limits the share groups use on the partitions that this broker leads. */
import { aboutPartitions } from '../../broker/findings/named.ts';
import { type Holder, heaviestOf, namePattern } from '../../broker/limits/holders.ts';
import { fullest, type Usage } from '../../broker/limits/limit-meter.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { SHARE_GROUPS_PER_PARTITION_MAX } from '../../broker/partition/shares/partition-shares.ts';
import { shortened } from '../../broker/security/shortened.ts';
import { SHARE_GROUPS } from './queue-limits.ts';
import type { SharePartition } from './share-partition.ts';

export function groupUsage(shares: readonly SharePartition[]): Usage | undefined {
  const logs = [...new Set(shares.map(({ host }) => host.log))];
  const max = SHARE_GROUPS_PER_PARTITION_MAX;
  const usage = fullest(
    logs.map((log) => ({
      used: log.shares.size,
      max,
      subject: `Partition ${nameOf(log)}`,
      heaviest: () => heaviestGroup(log),
    })),
  );
  const full = logs.filter((log) => log.shares.size >= max);
  if (usage === undefined || full.length === 0) return usage;
  const { name, amount } = heaviestGroup(full[0]!)!;
  const cause = `${SHARE_GROUPS.cause}. The heaviest user is ${name}, with ${amount} of ${max}`;
  return { ...usage, finding: { ...aboutPartitions('No further share group can read', full.map(nameOf)), cause } };
}

export function lockUsage(share: SharePartition): Usage {
  return {
    used: share.locks.size,
    max: share.locksMax,
    subject: subjectOf(share),
    heaviest: () =>
      heaviestOf(
        share.locks.all,
        ({ value }) => `member ${shortened(value.memberId)}`,
        ({ from, to }) => to - from,
      ),
  };
}

export function waitingUsage(share: SharePartition): Usage {
  return { used: share.failedCount, max: share.waitingMax, subject: subjectOf(share) };
}

function heaviestGroup({ shares }: Partition): Holder | undefined {
  return heaviestOf(shares.keys(), (groupId) => `group ${namePattern(groupId)}`);
}

export function subjectOf({ host }: SharePartition): string {
  return `In ${nameOf(host.log)}, share group ${shortened(host.groupId)}`;
}

function nameOf({ topic, partition }: Partition): string {
  return `${topic}-${partition}`;
}
