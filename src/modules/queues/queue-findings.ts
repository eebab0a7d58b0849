import type { Finding } from '../../admin-api/finding.ts';
import { WAITING_RECORDS_MAX } from '../../broker/config/share-configs.ts';
import { sizeOf } from '../../broker/partition/shares/offset-ranges.ts';
import { counted } from '../../std/counted.ts';
import type { DeadLetters } from './dead-letters/dead-letters.ts';
import { byGroup } from './health/affected-groups.ts';
import { adviseDescribing, jobFindings } from './health/job-findings.ts';
import { limitFindings } from './health/limit-findings.ts';
import { retentionFindings } from './health/retention-findings.ts';
import { schedulerFindings } from './health/scheduler-findings.ts';
import type { LedShares } from './led-shares.ts';
import type { SharePartition } from './share-partition.ts';

/** Longer than a failover. */
const STALLED_MS = 5000;

export function* queueFindings(shares: LedShares, deadLetters: DeadLetters): Generator<Finding> {
  const all = shares.all();
  const isStalled = (share: SharePartition): boolean =>
    share.host.clock.monotonicMs() - (deadLetters.stallOf(share)?.sinceMs ?? Number.POSITIVE_INFINITY) > STALLED_MS;

  for (const { first, about } of byGroup(all.filter(isStalled))) {
    const { cause, remedy, command } = deadLetters.stallOf(first)!;
    yield {
      code: 'dead-letters-stalled',
      severity: 'warning',
      ...about('cannot write its dead letters'),
      cause,
      consequence: `The records wait. A partition delivers no new ones to the group once ${Math.min(first.waitingMax, WAITING_RECORDS_MAX.assured)} are waiting`,
      remedy,
      ...(command !== undefined && { command }),
    };
  }
  for (const { first, about } of byGroup(all.filter((share) => share.isFull))) {
    yield {
      code: 'queue-full-of-retries',
      severity: 'warning',
      ...about('gets no new records'),
      cause: causeOfFull(first, shares.configuredWaitingMax),
      consequence: 'New records are delivered as these succeed or are archived',
      ...adviseDescribing('Fix what makes them fail. To see the reasons', first),
    };
  }
  yield* jobFindings(all);
  yield* limitFindings(all, shares.permits);
  yield* schedulerFindings(all);
  yield* retentionFindings(all);
}

function causeOfFull({ waitingMax, dead }: SharePartition, configuredMax: number): string {
  const { assured, broker } = WAITING_RECORDS_MAX;
  const reached = 'The records that wait for another attempt or a dead letter have reached';
  if (waitingMax >= configuredMax) return `${reached} group.share.partition.max.waiting.records=${configuredMax}`;
  if (sizeOf(dead) >= assured)
    return `A partition has reached its limit of ${counted(assured, 'record')} that wait for their dead letters`;
  return `${reached} the broker's limit of ${counted(broker, 'record')} for all groups and partitions`;
}
