/** Unfinished jobs that will soon be deleted, or have been. */

import { type Advice, advise, type Finding } from '../../../admin-api/finding.ts';
import { aboutPartitions } from '../../../broker/findings/named.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { ShareState } from '../../../broker/partition/shares/share-state.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import type { SharePartition } from '../share-partition.ts';
import { byGroup, partitionName } from './affected-groups.ts';
import { wayToSpeedUp } from './limit-findings.ts';

const REPORTED_MS = 24 * 3_600_000;
/** The share of its retention from which an unfinished job is about to be deleted. */
const RETENTION_USED = 0.75;

export function* retentionFindings(shares: readonly SharePartition[]): Generator<Finding> {
  for (const { first, about } of byGroup(shares.filter(isNearRetention))) {
    yield {
      code: 'queue-near-retention',
      severity: 'warning',
      ...about('has unprocessed records that retention will soon delete'),
      cause: `They have reached ${100 * RETENTION_USED}% of the topic's retention.bytes, or of its retention.ms plus retention.unfinished.ms`,
      consequence: 'Deleted records are never delivered, and get no dead letters',
      ...adviseKeeping(
        `${wayToSpeedUp(first)}, delete the group if it is no longer used, or keep the records longer`,
        first,
      ),
    };
  }
  for (const { first, about } of byGroup(shares.filter(({ health }) => health.deletedAgoMs('lost') < REPORTED_MS))) {
    yield {
      code: 'queue-jobs-deleted',
      severity: 'warning',
      ...about('lost unfinished jobs in the last 24 hours'),
      cause: `Retention or a DeleteRecords request deleted them, or their open dead letters. So far, ${partitionName(first)} has lost ${counted(first.host.state.totals.deleted, 'job')}`,
      consequence: 'These jobs never run, and have no dead letters. This warning ends a day after the last loss',
      remedy:
        'Unless that was intended, produce the jobs again. Then raise the retention that is set for their topic or their dead-letter topic. Without one, they have exceeded group.share.retention.hold.bytes, or a disk was full',
    };
  }
  for (const { about } of byGroup(shares.filter(({ health }) => health.deletedAgoMs('trimmed') < REPORTED_MS))) {
    yield {
      code: 'queue-jobs-trimmed',
      severity: 'notice',
      ...about('had unfinished jobs deleted on request in the last 24 hours'),
      cause: 'A client deleted their records, as flotilla topics trim does',
      consequence: 'These jobs never run, and have no dead letters',
      remedy: 'If that was intended, nothing needs to be done',
    };
  }
}

/** Jobs that no share group has started on. */
export function* unreadJobFindings(logs: readonly Partition[], nowMs: number): Generator<Finding> {
  const near = logs.filter(
    ({ isReady, retention, logStartOffset }) =>
      isReady && retention.awaitsFirstGroup && logStartOffset < retention.startAt(undefined, RETENTION_USED, nowMs),
  );
  if (near.length === 0) return;
  yield {
    code: 'queue-near-retention',
    severity: 'warning',
    ...aboutPartitions(
      'Retention will soon delete jobs that no share group has started on',
      near.map(({ topic, partition }) => `${topic}-${partition}`),
    ),
    cause: `They have reached ${100 * RETENTION_USED}% of the topic's retention.bytes, or of its retention.ms plus retention.unfinished.ms`,
    consequence: 'Deleted records are never delivered, and get no dead letters',
    ...advise(
      'Start a worker, or keep the records longer. If the topic is not a queue, set retention.unfinished.ms=0 instead',
      commandToKeep(near[0]!, undefined),
    ),
  };
}

/** Delayed jobs can be old without being at risk. */
function isNearRetention({ host: { log, state, stampMs }, scheduler }: SharePartition): boolean {
  const oldest = scheduler?.mode.hasDelays ? scheduler.oldestImmediateOffset : state.startOffset;
  return Math.max(oldest, log.logStartOffset) < log.retention.startAt(state, RETENTION_USED, stampMs());
}

function adviseKeeping(text: string, { host: { log, state } }: SharePartition): Advice {
  return advise(text, commandToKeep(log, state));
}

/** A limit that the jobs do not have yet would be one more way to lose them. */
function commandToKeep({ topic, retention }: Partition, group: ShareState | undefined): string {
  const { retentionMs, retentionBytes } = retention.limitsFor(group);
  const changes = [
    ...(retentionMs >= 0 ? ['retention.unfinished.ms=MS'] : []),
    ...(retentionBytes >= 0 ? ['retention.bytes=BYTES'] : []),
  ];
  return flotillaCommand('topics', 'alter', { operand: topic }, ...changes);
}
