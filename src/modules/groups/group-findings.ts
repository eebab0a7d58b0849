/** Reports members of KIP-848 groups that keep other members waiting for partitions. */

import { advise, type Finding } from '../../admin-api/finding.ts';
import { named } from '../../broker/findings/named.ts';
import { shortened } from '../../broker/security/shortened.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import type { GroupCoordinator } from './group-coordinator.ts';

const REVOKING_MAX_MS = 60_000;

export function* groupFindings(coordinator: Pick<GroupCoordinator, 'shards'>): Generator<Finding> {
  const slow = [...coordinator.shards()]
    .flatMap((shard) => shard.slowMembers())
    .filter(({ waitedMs }) => waitedMs > REVOKING_MAX_MS)
    .sort((a, b) => b.waitedMs - a.waitedMs);
  if (slow[0] === undefined) return;
  const { groupId, clientId, clientHost, waitedMs, rebalanceTimeoutMs } = slow[0];
  const groups = [...new Set(slow.map((each) => shortened(each.groupId)))];
  yield {
    code: 'group-not-rebalancing',
    severity: 'notice',
    problem: `A rebalance is waiting for a consumer to give up partitions in ${groups.length === 1 ? 'group' : 'groups'} ${named(groups)}`,
    cause: `Client ${shortened(clientId)} at ${clientHost.slice(1)} was asked ${Math.floor(waitedMs / 1000)} s ago. It sends heartbeats, but does not poll or is stuck in its rebalance listener`,
    consequence: `The new owners cannot consume these partitions. The client is removed from the group in ${Math.max(0, Math.ceil((rebalanceTimeoutMs - waitedMs) / 1000))} s`,
    ...advise(
      'Restart that consumer. To list the members',
      flotillaCommand('groups', 'describe', { operand: groupId }),
    ),
  };
}
