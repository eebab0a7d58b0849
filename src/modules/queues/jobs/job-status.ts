/** Tells the state of one job, from the group's replicated state and the leader's locks. */
import { awaitsLetter, type LastAttempt } from '../../../broker/partition/shares/share-state.ts';
import type { LeaderJobState } from '../../../kafka-protocol/jobs-api.ts';
import { backoffMs, jitterMs } from '../retry-rules.ts';
import type { ShareHost } from '../share-host.ts';
import type { SharePartition } from '../share-partition.ts';

/** The fields are those of the Jobs API. */
export interface JobStatus {
  readonly state: LeaderJobState;
  readonly attempts: number;
  readonly memberId?: string;
  readonly sinceMs?: number;
  readonly nextMs?: number;
  readonly reason?: string | undefined;
}

export function statusOf(share: SharePartition, offset: number, runAtMs: number | undefined): JobStatus {
  const { host, locks, health } = share;
  const { state, log } = host;
  const last = state.unfinished.at(offset);
  const lock = locks.at(offset);
  const reason = health.reasons.at(offset);
  if (lock !== undefined)
    return { state: 'running', attempts: lock.deliveries, memberId: lock.memberId, sinceMs: lock.sinceMs, reason };
  if (last?.outcome === 'leased')
    return { state: 'running', attempts: last.deliveries, memberId: last.details.memberId, sinceMs: last.atMs, reason };
  if (log.jobs.cancelled.offsets.at(offset)) return { state: 'cancelled', attempts: -1 };
  if (last !== undefined) {
    const { deliveries: attempts, details, atMs: sinceMs } = last;
    if (awaitsLetter(last)) return { state: 'dead', attempts, sinceMs, reason: details.reason };
    if (isRetrying(last)) return { state: 'retrying', attempts, sinceMs, nextMs: retryMs(host, last, offset), reason };
  }
  if (offset < log.logStartOffset) return { state: 'deleted', attempts: -1 };
  if (state.isFinished(offset, runAtMs)) return { state: 'finished', attempts: -1 };
  const nextMs = dueMsIfAhead(share, offset, runAtMs);
  return nextMs === undefined ? { state: 'waiting', attempts: 0 } : { state: 'scheduled', attempts: 0, nextMs };
}

/** A job that was postponed without an attempt counts too. */
export function isRetrying({ outcome, deliveries, details }: LastAttempt): boolean {
  return (outcome === 'released' || outcome === 'returned') && (deliveries > 0 || details.delayMs > 0);
}

/** Undefined if the job is due, or the topic ignores its time. */
export function dueMsIfAhead(share: SharePartition, offset: number, runAtMs: number | undefined): number | undefined {
  return share.scheduler?.mode.hasDelays ? dueMsIn(share.host, offset, runAtMs) : undefined;
}

/** The same for a group that obeys delays. */
export function dueMsIn(
  { log, dueMsOf, jobClockMs, stampMs }: Pick<ShareHost, 'log' | 'dueMsOf' | 'jobClockMs' | 'stampMs'>,
  offset: number,
  runAtMs: number | undefined,
): number | undefined {
  if (runAtMs === undefined || log.delays?.mode === 'false') return undefined;
  const dueMs = dueMsOf({ offset, runAtMs });
  return dueMs > (Number.isFinite(jobClockMs()) ? jobClockMs() : stampMs()) ? dueMs : undefined;
}

function retryMs({ configs, dueMsOf }: ShareHost, { deliveries, details, atMs }: LastAttempt, offset: number): number {
  const delayMs = details.delayMs >= 0 ? details.delayMs : backoffMs(deliveries, configs());
  const dueMs = dueMsOf({ sinceMs: atMs, runAtMs: atMs + delayMs });
  return details.delayMs >= 0 ? dueMs : dueMs + jitterMs(delayMs, offset);
}
