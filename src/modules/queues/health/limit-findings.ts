/** Groups whose jobs wait for a pause or a limit, where more workers would not help. */
import { type Advice, advise, type Finding } from '../../../admin-api/finding.ts';
import { ageText } from '../../../std/age-text.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import { LIMIT_CONFIGS } from '../limits/core/types.ts';
import type { LedPermits } from '../limits/led-permits.ts';
import type { SharePartition } from '../share-partition.ts';
import { byGroup, partitionName } from './affected-groups.ts';
import { OLD_MS, olderThan, waitingMs } from './job-ages.ts';

/** Longer than a failover. */
const UNANSWERED_MS = 10_000;

export function* limitFindings(shares: readonly SharePartition[], permits: Pick<LedPermits, 'of'>): Generator<Finding> {
  const old = olderThan(OLD_MS, waitingMs, shares).filter((share) => share.permits.heldBy !== undefined);
  for (const { first, about } of byGroup(old)) {
    yield {
      code: 'queue-jobs-held-back',
      severity: 'warning',
      ...about('has jobs that have waited for over an hour'),
      cause: `${causeOfWait(first)}. Jobs in ${partitionName(first)} have waited for ${ageText(waitingMs(first))}`,
      consequence: 'The jobs run late, and retention may delete them first. More workers would not help',
      ...adviseReleasing(first),
    };
  }
  for (const { first, about } of byGroup(shares.filter((share) => share.permits.isPaused && !old.includes(share)))) {
    yield {
      code: 'queue-paused',
      severity: 'notice',
      ...about('is paused'),
      cause: 'It has share.delivery.paused=true',
      consequence: 'No job starts, and retention goes on',
      ...adviseReleasing(first),
    };
  }
  const isCutOff = ({ host }: SharePartition): boolean => (permits.of(host.groupId)?.unansweredMs ?? 0) > UNANSWERED_MS;
  for (const { first, about } of byGroup(shares.filter(isCutOff))) {
    const { groupId } = first.host;
    yield {
      code: 'queue-limits-unavailable',
      severity: 'warning',
      ...about('starts no jobs, because its coordinator does not respond'),
      cause: `The coordinator enforces the group's limits, and has not responded to the leader of ${partitionName(first)} for ${ageText(permits.of(groupId)!.unansweredMs)}`,
      consequence: 'The jobs wait, and lose no attempt. Running jobs go on',
      ...advise(
        'Bring the partitions of __consumer_offsets back. To run the jobs without limits until then',
        setCommand(groupId, `${LIMIT_CONFIGS.rate}=0`, `${LIMIT_CONFIGS.concurrency}=0`),
      ),
    };
  }
}

/** What would let the group start its jobs sooner. */
export function wayToSpeedUp({ permits: { heldBy } }: SharePartition): string {
  if (heldBy === undefined) return 'Start more workers';
  return heldBy === 'pause' ? 'Resume the group' : `Raise the group's ${LIMIT_CONFIGS[heldBy]}`;
}

function causeOfWait({ host, permits: { heldBy } }: SharePartition): string {
  const configs = host.configs();
  if (heldBy === 'pause') return 'The group is paused';
  if (heldBy === 'concurrency')
    return `The group is at its limit of ${counted(configs[LIMIT_CONFIGS.concurrency], 'running job')}`;
  return `The group is at its rate limit of ${counted(configs[LIMIT_CONFIGS.rate], 'attempt')} in ${configs['share.rate.limit.interval.ms']} ms`;
}

function adviseReleasing({ host: { groupId }, permits: { heldBy = 'pause' } }: SharePartition): Advice {
  return heldBy === 'pause'
    ? advise('When the jobs may run again', flotillaCommand('groups', 'resume', { operand: groupId }))
    : advise('If the jobs may run faster, raise the limit', setCommand(groupId, `${LIMIT_CONFIGS[heldBy]}=COUNT`));
}

function setCommand(groupId: string, ...configs: string[]): string {
  return flotillaCommand('configs', 'set', '--group', groupId, ...configs);
}
