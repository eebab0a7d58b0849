import type { ValuedRange } from '../../../broker/partition/shares/offset-ranges.ts';
import type { Lock } from '../record-locks.ts';
import type { SharePartition } from '../share-partition.ts';

/** The alert rules have the same threshold. */
export const OLD_MS = 3_600_000;

/** How long the oldest available job has waited for a worker. A backoff or a delay does not count. */
export function waitingMs({ host, health, scheduler, retriesSinceMs }: SharePartition): number {
  const nowMs = host.clock.monotonicMs();
  return nowMs - Math.min(health.backlogSinceMs ?? nowMs, retriesSinceMs ?? nowMs, scheduler?.dueSinceMs ?? nowMs);
}

/** How long the oldest lock has been held. */
export function runningMs(share: SharePartition): number {
  const oldest = oldestLock(share);
  return oldest === undefined ? 0 : Math.max(0, share.host.stampMs() - oldest.value.sinceMs);
}

export function oldestLock({ locks: { all } }: SharePartition): ValuedRange<Lock> | undefined {
  if (all.length === 0) return undefined;
  return all.reduce((oldest, each) => (each.value.sinceMs < oldest.value.sinceMs ? each : oldest));
}

/** The oldest comes first. */
export function olderThan(
  limitMs: number,
  ageOf: (share: SharePartition) => number,
  shares: readonly SharePartition[],
): SharePartition[] {
  return shares
    .map((share) => ({ share, ageMs: ageOf(share) }))
    .filter(({ ageMs }) => ageMs > limitMs)
    .sort((some, other) => other.ageMs - some.ageMs)
    .map(({ share }) => share);
}
