/** Counts the paths that production code took in a run. A counter that stays at zero shows a gap in the simulator. */

import type { Collector } from '../../../src/broker/partition/kept/collector.ts';
import type { RaftDriver } from '../../../src/raft/driver/raft-driver.ts';
import type { RaftGroup } from '../../../src/raft/raft-group.ts';
import type { WorkBudget } from '../../../src/std/work-budgets.ts';

export type Coverage = Record<string, number>;

/** Roles are sampled, so short-lived ones are seen in some runs only. */
export const ROLE_CHANGES = [
  'follower → preCandidate',
  'preCandidate → follower',
  'preCandidate → candidate',
  'candidate → follower',
  'candidate → preCandidate',
  'candidate → leader',
  'leader → follower',
  'learner → voter',
  'voter → learner',
] as const;

/** The `event` fields of the log lines that brokers write on a recovery path. */
export const RECOVERY_EVENTS = [
  'wal-torn-flush',
  'wal-last-flush-damaged',
  'wal-flush-damaged',
  'wal-part-unreadable',
  'wal-header-damaged',
  'wal-damaged',
  'replica-data-lost',
  'replica-state-lost',
  'replica-repaired',
  'replica-renewed',
  'partition-file-damaged',
  'partition-file-repaired',
  'checkpoint-damaged',
  'wal-no-space',
  'disk-reserve-released',
  'disk-full',
  'disk-has-space',
  'wal-disk-full',
  'wal-disk-has-space',
  'wal-moved',
  'catch-up-failed',
  'export-failed',
  'export-resumed',
  'export-watermark-moved',
  'export-topic-recreated',
] as const;
/** Events that a broker logs only when its disk lost or changed data. */
export const DAMAGE_EVENTS: ReadonlySet<string> = new Set([
  'wal-damaged',
  'replica-data-lost',
  'replica-state-lost',
  'partition-file-damaged',
  'checkpoint-damaged',
]);
/** A log that loses its last entries because they contradict a leader's. */
export const CONFLICT = 'A conflicting suffix is cut';
/** A producer continues its sequence in a recreated topic. */
export const RESUMPTION = 'A producer goes on where it was';

export const LARGE_WORK = [
  'wide replay',
  'long compaction',
  'interrupted copy',
  'first backup',
  'long restore',
  'export backlog',
] as const;

const recoveryEvents: ReadonlySet<string> = new Set(RECOVERY_EVENTS);

/** A replica's state at the last sample. */
export interface ReplicaView {
  readonly role: RaftGroup['role'];
  readonly isVoter: boolean;
  readonly lastIndex: number;
}

export function viewOf(group: RaftGroup): ReplicaView {
  const { role, lastIndex, replicaId } = group;
  return { role, lastIndex, isVoter: group.membership.voters.some((voter) => voter.replicaId === replicaId) };
}

export function noteChange(coverage: Coverage, before: ReplicaView, now: ReplicaView): void {
  if (before.role !== now.role) add(coverage, `${before.role} → ${now.role}`);
  if (before.isVoter !== now.isVoter) add(coverage, now.isVoter ? 'learner → voter' : 'voter → learner');
  if (now.lastIndex < before.lastIndex) add(coverage, CONFLICT);
}

export function isDamageLine({ event = '' }: { readonly event?: string }): boolean {
  return DAMAGE_EVENTS.has(event);
}

export function noteLine(coverage: Coverage, { event = '' }: { readonly event?: string }): void {
  if (recoveryEvents.has(event)) add(coverage, event);
}

/** Counts runs, however often each fills the budget. */
export function noteFilled(coverage: Coverage, budget: WorkBudget): void {
  coverage[`filled ${budget}`] = 1;
}

export function noteResumption(coverage: Coverage): void {
  add(coverage, RESUMPTION);
}

export function addCoverage(coverage: Coverage, driver: RaftDriver, collector: Collector): void {
  const numbers = (prefix: string, of: object): void => {
    for (const [name, value] of Object.entries(of)) {
      if (typeof value === 'number') add(coverage, `${prefix}.${name}`, value);
    }
  };
  numbers('driver', driver.metrics);
  numbers('wal', driver.storage.stats);
  numbers('kept', { ...collector.totals, batchBytes: collector.batchBytes });
}

export function mergeCoverage(into: Coverage, from: Coverage): void {
  for (const [name, value] of Object.entries(from)) add(into, name, value);
}

function add(coverage: Coverage, name: string, value = 1): void {
  coverage[name] = (coverage[name] ?? 0) + value;
}
