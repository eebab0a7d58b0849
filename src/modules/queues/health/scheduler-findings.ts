/** What holds up the jobs of groups with delays or order by key. Doctor needs no Read, so it names offsets and never keys. */
import { advise, type Finding } from '../../../admin-api/finding.ts';
import { aboutPartitions } from '../../../broker/findings/named.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import type { SharePartition } from '../share-partition.ts';
import { byGroup, partitionName } from './affected-groups.ts';
import { adviseDescribing } from './job-findings.ts';

const STALLED_MS = 10_000;
/** A key with a smaller share of the blocked jobs is only part of an ordinary backlog. */
const HOT_SHARE = 0.1;

export function* schedulerFindings(shares: readonly SharePartition[]): Generator<Finding> {
  for (const { first, about } of byGroup(shares.filter(isHeldUpByKey))) {
    const { heldBy, blockedCount } = first.scheduler!.busiestKey!;
    yield {
      code: 'queue-held-up-by-key',
      severity: 'warning',
      ...about('is held up by one key'),
      cause: `One key has ${counted(blockedCount, 'job')} waiting for the one at offset ${heldBy} of ${partitionName(first)}. The partition has reached its limit of ${counted(first.waitingMax, 'waiting record')}, which is lower while many wait elsewhere on the broker`,
      consequence: 'Later jobs of other keys start only as fast as this key moves on',
      ...adviseDescribing(
        'Read that record to learn the key. Fix its job if it fails or hangs, or spread the jobs over more keys. To see the failures',
        first,
      ),
    };
  }
  for (const { first, about } of byGroup(shares.filter(({ scheduler }) => scheduler?.isOutOfRuns === true))) {
    yield {
      code: 'queue-backlog-too-mixed',
      severity: 'warning',
      ...about('cannot look past its backlog'),
      cause: `The jobs that wait in ${partitionName(first)} alternate too often between priorities, or with jobs that have gone ahead`,
      consequence: 'Later jobs with a priority or a time start only as the backlog shrinks. None is skipped',
      ...adviseDescribing(
        'Run more workers, or give the bulk of the jobs a topic of its own. To see the backlog',
        first,
      ),
    };
  }
  for (const { first, about } of byGroup(shares.filter(isStalled))) {
    const { offset, reason } = first.scheduler!.stall!;
    yield {
      code: 'queue-jobs-unreadable',
      severity: 'warning',
      ...about('waits for records that cannot be read'),
      cause: `Offset ${offset} of ${partitionName(first)} cannot be read: ${reason}`,
      consequence: 'These jobs are late, and so are those that must follow them. None is skipped',
      remedy: 'Repair the bucket or the replica. Delivery then resumes by itself',
    };
  }
}

export function* delayHoldFindings(logs: readonly Partition[]): Generator<Finding> {
  const held = logs.filter(({ retention }) => retention.oversizedBy !== undefined);
  if (held.length === 0) return;
  const { topic, partition, retention } = held[0]!;
  const { offset, runAtMs } = retention.oversizedBy!;
  yield {
    code: 'retention-waits-for-jobs',
    severity: 'notice',
    ...aboutPartitions(
      'Delayed jobs keep partitions above retention.bytes',
      held.map((each) => `${each.topic}-${each.partition}`),
    ),
    cause: `The job at offset ${offset} of ${topic}-${partition} is scheduled for ${new Date(runAtMs).toISOString()}`,
    consequence: 'All later records are kept too, so the disks may fill up',
    ...advise(
      'Give long delays a topic of their own. To reject new ones here',
      flotillaCommand('topics', 'alter', { operand: topic }, 'delayed.delivery.max.ms=MS'),
    ),
  };
}

/** While other keys have deliverable jobs, the group lacks workers instead. */
function isHeldUpByKey(share: SharePartition): boolean {
  const { scheduler } = share;
  if (!scheduler?.isHeldUp || share.ready(false) > 1 / HOT_SHARE) return false;
  return (scheduler.busiestKey?.blockedCount ?? 0) >= HOT_SHARE * share.heldCount;
}

function isStalled({ scheduler, host }: SharePartition): boolean {
  return scheduler?.stall !== undefined && host.clock.monotonicMs() - scheduler.stall.sinceMs > STALLED_MS;
}
