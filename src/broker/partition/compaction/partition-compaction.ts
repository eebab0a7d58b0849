/**
 * The leader's compaction decisions: when to compact, how far, and when to remove tombstones. Each becomes a command.
 *
 * A tombstone is removed only after every replica has durably dropped the records that it deletes, plus
 * `delete.retention.ms`, so that consumers which read those records can still reach it.
 */

import type { RaftGroup } from '../../../raft/raft-group.ts';
import type { Clock } from '../../../std/environment.ts';
import { budgetsOf, type WorkBudgets } from '../../../std/work-budgets.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import type { ConfirmSettings } from '../confirm-settings.ts';
import type { LogSegment } from '../log/log-segment.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { type CompactionCommand, encodeCompactionCommand } from '../partition-command.ts';
import { writtenByMs } from '../retention.ts';
import { bytesFrom } from '../tier/stored-parts.ts';
import type { CompactionRules, CompactionState } from './compaction-state.ts';

/** How long rules 2 wait for replicas to finish under rules 1, whose uncompressed batches may never fit on disk. */
const RULES_WAIT_MS = 10 * 60_000;

/** Resolves to the offset to which all other replicas are durably compacted, or undefined if one does not respond. */
type AskOthers = () => Promise<number | undefined>;

/** Changes a topic's limits for one round. */
export type AdjustLimits = (limits: TopicSettings['compaction']) => TopicSettings['compaction'];

export interface CompactedReplica {
  readonly log: SegmentedLog;
  readonly compaction: CompactionState;
  readonly durablyCompactedTo: number;
  readonly lastStableOffset: number;
  /** The latest command time. */
  readonly timeMs: number;
}

export interface PartitionCompactionOptions {
  readonly group: Pick<RaftGroup, 'propose' | 'currentTerm'>;
  readonly replica: CompactedReplica;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly budgets?: WorkBudgets;
  readonly settings: () => Pick<TopicSettings, 'cleanupPolicy' | 'compaction' | 'isExported'>;
  readonly confirmSettings: ConfirmSettings;
  readonly isReady: () => boolean;
  /** Records below this offset have been exported to Iceberg. */
  readonly exportedOffset: () => number | undefined;
  /** The time for the next command, or -1 if the time is uncertain. */
  readonly nextTimeMs: () => number;
}

export class PartitionCompaction {
  readonly #options: PartitionCompactionOptions;
  #isProposing = false;
  #waitsForRulesSinceMs: number | undefined;

  constructor(options: PartitionCompactionOptions) {
    this.#options = options;
  }

  /** Call every `log.cleaner.backoff.ms`. If `nowMs` is undefined, no record counts as old enough. */
  async maintain(
    nowMs: number | undefined,
    askOthers: AskOthers,
    adjust: AdjustLimits = (same) => same,
  ): Promise<void> {
    const { replica, settings, isReady, group } = this.#options;
    const { cleanupPolicy, compaction } = settings();
    if (!isReady() || cleanupPolicy === 'delete') return;
    const { to, removeTo, dropped } = replica.compaction;
    const { currentTerm } = group;
    const rules = await this.#rules(askOthers);
    if (group.currentTerm !== currentTerm || !isReady()) return;
    if (rules > replica.compaction.rules && to > 0) {
      return this.#propose({ kind: 'compact', timeMs: this.#options.nextTimeMs(), to, removeTo, rules });
    }
    // Run one task at a time. The leader's progress is an estimate of the followers'.
    if (replica.durablyCompactedTo < to) return;
    if (dropped === undefined && removeTo < to) {
      const others = await askOthers();
      if (others !== undefined && others >= to && group.currentTerm === currentTerm && isReady()) {
        this.#propose({ kind: 'compacted', timeMs: this.#options.nextTimeMs(), to });
      }
    }
    // The wait began by the leader's clock, which may be up to a minute behind the agreed time.
    const isDue =
      dropped !== undefined &&
      Math.min(nowMs ?? -1, this.#options.nextTimeMs()) - dropped.timeMs >= adjust(compaction).deleteRetentionMs;
    // Tombstones expire on an idle topic too, except under rules 1, where progress is tracked by `to` alone.
    const next = this.#nextOffset(nowMs, rules, adjust) ?? (isDue && rules === 2 ? to : undefined);
    if (next === undefined) return;
    // The settings may have changed while the other replicas were asked.
    if (settings().cleanupPolicy !== cleanupPolicy || this.#isProposing) return;
    // Not awaited: the cleaner has other work to do, even while the controller is unreachable.
    this.#isProposing = true;
    this.#options.confirmSettings((isConfirmed) => {
      this.#isProposing = false;
      if (!isConfirmed) return;
      const timeMs = this.#options.nextTimeMs();
      this.#propose({ kind: 'compact', timeMs, to: next, removeTo: isDue ? dropped.offset : removeTo, rules });
    });
  }

  /** The rules change when every replica has finished its work, so that all store the same bytes. */
  async #rules(askOthers: AskOthers): Promise<CompactionRules> {
    const { replica, clock } = this.#options;
    const { to, rules } = replica.compaction;
    if (rules === 2) return rules;
    if (to === 0) return 2;
    this.#waitsForRulesSinceMs ??= clock.monotonicMs();
    if (clock.monotonicMs() - this.#waitsForRulesSinceMs >= RULES_WAIT_MS) return 2;
    return replica.durablyCompactedTo >= to && ((await askOthers()) ?? 0) >= to ? 2 : 1;
  }

  /** The offset to compact to, or undefined if compaction is not worthwhile yet. */
  #nextOffset(nowMs: number | undefined, rules: CompactionRules, adjust: AdjustLimits): number | undefined {
    const { replica, settings } = this.#options;
    const { dirtyShareMin, lagMinMs, lagMaxMs } = adjust(settings().compaction);
    const { log, compaction } = replica;
    const isOldEnough = (index: number): boolean =>
      lagMinMs === 0 || (nowMs !== undefined && nowMs - writtenByMs(log.segments, index, replica.timeMs) >= lagMinMs);
    // A segment created while the time was unknown counts as very old.
    const isLate = (segment: LogSegment | undefined): boolean =>
      nowMs !== undefined && segment !== undefined && nowMs - segment.createdTimeMs > lagMaxMs;
    const isOverdue = isLate(log.segments.find(({ nextOffset }) => nextOffset > compaction.to));
    const open = log.segments.at(-1);
    // Roll the active segment, or new records would keep it within the minimum lag forever.
    if (isLate(open) && !isOldEnough(log.segments.length - 1)) log.sealBelow(log.endOffset);
    const budgets = budgetsOf(this.#options);
    const isOpenLarge = open !== undefined && bytesFrom(open, compaction.to) >= budgets.cleanerOpenBytes;
    if (isOpenLarge) budgets.filled('cleanerOpenBytes');
    const candidates = isOverdue || isOpenLarge ? log.segments : log.segments.slice(0, -1);
    const young = candidates.findIndex((_, index) => !isOldEnough(index));
    const old = young === -1 ? candidates : candidates.slice(0, young);
    const logEnd = rules === 1 ? log.endOffset - 1 : log.endOffset;
    const end = Math.min(old.at(-1)?.nextOffset ?? 0, logEnd, replica.lastStableOffset, this.#exportedTo());
    if (end <= compaction.to) return undefined;
    let allBytes = 0;
    let dirtyBytes = 0;
    for (const segment of old) {
      allBytes += segment.sizeBytes;
      dirtyBytes += bytesFrom(segment, compaction.to);
    }
    return isOverdue || dirtyBytes >= allBytes * dirtyShareMin ? end : undefined;
  }

  #exportedTo(): number {
    const { settings, exportedOffset } = this.#options;
    return settings().isExported ? (exportedOffset() ?? 0) : Number.POSITIVE_INFINITY;
  }

  #propose(command: CompactionCommand): void {
    if (this.#isProposing) return;
    this.#isProposing = true;
    this.#options.group.propose([encodeCompactionCommand(command)], () => {
      this.#isProposing = false;
    });
  }
}
