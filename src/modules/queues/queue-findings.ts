import { advise, type Finding } from '../../admin-api/finding.ts';
import { aboutPartitions } from '../../broker/findings/named.ts';
import { shortened } from '../../broker/security/shortened.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { groupBy } from '../../std/group-by.ts';
import type { DeadLetters } from './dead-letters/dead-letters.ts';
import type { LedShares } from './led-shares.ts';
import type { SharePartition } from './share-partition.ts';

/** Longer than a failover. */
const STALLED_MS = 5000;
const RETENTION_USED = 0.75;
const GROUPS_MAX = 10;

export function* queueFindings(shares: LedShares, deadLetters: DeadLetters): Generator<Finding> {
  const all = shares.all();
  const isStalled = (share: SharePartition): boolean =>
    share.host.clock.monotonicMs() - (deadLetters.stallOf(share)?.sinceMs ?? Number.POSITIVE_INFINITY) > STALLED_MS;

  for (const { first, about } of byGroup(all.filter(isStalled))) {
    const { cause, remedy, command } = deadLetters.stallOf(first)!;
    yield {
      code: 'dead-letters-stalled',
      severity: 'warning',
      ...about('cannot write the dead letters of'),
      cause,
      consequence: `The records wait. A partition delivers no new ones to the group once ${first.waitingMax} are waiting`,
      remedy,
      ...(command !== undefined && { command }),
    };
  }
  for (const { first, about } of byGroup(all.filter((share) => share.isFull))) {
    yield {
      code: 'queue-full-of-retries',
      severity: 'warning',
      ...about('gets no new records from'),
      cause: `The records that wait for another attempt or a dead letter have reached group.share.partition.max.waiting.records=${first.waitingMax}`,
      consequence: 'New records are delivered as these succeed or are archived',
      ...advise(
        "Look for the failures in the workers' logs. To see the counts",
        flotillaCommand('groups', 'describe', { operand: first.host.groupId }),
      ),
    };
  }
  for (const { first, about } of byGroup(all.filter(isNearRetention))) {
    yield {
      code: 'queue-near-retention',
      severity: 'warning',
      ...about('has unprocessed records that retention will soon delete from'),
      cause: `They have reached ${100 * RETENTION_USED}% of the topic's retention.ms or retention.bytes`,
      consequence: 'Deleted records are never delivered, and get no dead letters',
      ...advise(
        'Start more workers, delete the group if it is no longer used, or keep the records longer',
        flotillaCommand(
          'topics',
          'alter',
          { operand: first.host.log.topic },
          'retention.ms=MS',
          'retention.bytes=BYTES',
        ),
      ),
    };
  }
}

function isNearRetention({ host: { log, state, stampMs } }: SharePartition): boolean {
  return Math.max(state.startOffset, log.logStartOffset) < log.retention.startAt(RETENTION_USED, stampMs());
}

interface AffectedGroup {
  readonly first: SharePartition;
  about(predicate: string): Pick<Finding, 'problem' | 'partitions'>;
}

function byGroup(shares: readonly SharePartition[]): AffectedGroup[] {
  return [...groupBy(shares, ({ host }) => host.groupId)].slice(0, GROUPS_MAX).map(([groupId, own]) => ({
    first: own[0]!,
    about: (predicate) => aboutPartitions(`Share group ${shortened(groupId)} ${predicate}`, own.map(partitionName)),
  }));
}

function partitionName({ host: { log } }: SharePartition): string {
  return `${log.topic}-${log.partition}`;
}
