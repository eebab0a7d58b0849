/**
 * What the leader of a partition decides about its compaction: up to where, when it is worth it, and from when on records without a value are not needed any more. Everything takes effect as a command.
 *
 * A record without a value says that its key is deleted. It goes only after every replica has left out for good what it covers, and after `delete.retention.ms` more, in which readers that began before can reach it.
 */
import type { RaftGroup } from '../../../raft/raft-group.ts';
import type { Clock } from '../../../std/environment.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import type { ConfirmSettings } from '../confirm-settings.ts';
import type { LogSegment } from '../log/log-segment.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { type CompactionCommand, encodeCompactionCommand } from '../partition-command.ts';
import { writtenByMs } from '../retention.ts';
import { bytesFrom } from '../tier/stored-parts.ts';
import type { CompactionRules, CompactionState } from './compaction-state.ts';

/** An open segment with so many new bytes is compacted, too: else a small partition grows to `segment.bytes` first. */
const OPEN_BYTES_MIN = 16 * 1024 * 1024;
/** How long the second rules wait for replicas to finish under the first ones, whose uncompressed batches may never fit on a disk. */
const RULES_WAIT_MS = 10 * 60_000;

/** Up to where all other replicas are durably compacted; undefined if one does not respond. */
type AskOthers = () => Promise<number | undefined>;

export interface CompactedReplica {
  readonly log: SegmentedLog;
  readonly compaction: CompactionState;
  readonly durablyCompactedTo: number;
  readonly lastStableOffset: number;
  /** Of the last command. */
  readonly timeMs: number;
}

export interface PartitionCompactionOptions {
  readonly group: Pick<RaftGroup, 'propose' | 'currentTerm'>;
  readonly replica: CompactedReplica;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly settings: () => Pick<TopicSettings, 'cleanupPolicy' | 'compaction' | 'isExported'>;
  readonly confirmSettings: ConfirmSettings;
  readonly featureLevel: () => number;
  readonly isReady: () => boolean;
  /** Records below are in the lake. */
  readonly exportedOffset: () => number | undefined;
  /** Of the next command; -1 if that is in doubt. */
  readonly nextTimeMs: () => number;
}

export class PartitionCompaction {
  readonly #options: PartitionCompactionOptions;
  #isProposing = false;
  #waitsForRulesSinceMs: number | undefined;

  constructor(options: PartitionCompactionOptions) {
    this.#options = options;
  }

  /** To be called every `log.cleaner.backoff.ms`. `nowMs` undefined: nothing is old enough. */
  async maintain(nowMs: number | undefined, askOthers: AskOthers): Promise<void> {
    const { replica, settings, isReady, featureLevel, group } = this.#options;
    const { cleanupPolicy, compaction } = settings();
    if (!isReady() || cleanupPolicy === 'delete' || featureLevel() < LEVEL.compaction) return;
    const { to, removeTo, dropped } = replica.compaction;
    const { currentTerm } = group;
    const rules = await this.#rules(askOthers);
    if (group.currentTerm !== currentTerm || !isReady()) return;
    if (rules > replica.compaction.rules && to > 0) {
      return this.#propose({ kind: 'compact', timeMs: this.#options.nextTimeMs(), to, removeTo, rules });
    }
    // One after the other: what is done here is a measure of what the others can do.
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
      Math.min(nowMs ?? -1, this.#options.nextTimeMs()) - dropped.timeMs >= compaction.deleteRetentionMs;
    // Tombstones also go when nothing new is written. Under the first rules only `to` tells how far a replica is.
    const next = this.#nextOffset(nowMs, rules) ?? (isDue && rules === 2 ? to : undefined);
    if (next === undefined) return;
    // The settings may have changed while the other replicas were asked.
    if (settings().cleanupPolicy !== cleanupPolicy || this.#isProposing) return;
    // Not awaited: the cleaner has other partitions and its own rewrites, also while the controller is away.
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
    const { replica, featureLevel, clock } = this.#options;
    const { to, rules } = replica.compaction;
    if (rules === 2 || featureLevel() < LEVEL.compactionRules2) return rules;
    if (to === 0) return 2;
    this.#waitsForRulesSinceMs ??= clock.monotonicMs();
    if (clock.monotonicMs() - this.#waitsForRulesSinceMs >= RULES_WAIT_MS) return 2;
    return replica.durablyCompactedTo >= to && ((await askOthers()) ?? 0) >= to ? 2 : 1;
  }

  /** Up to where to compact now; undefined if it is not worth it yet. */
  #nextOffset(nowMs: number | undefined, rules: CompactionRules): number | undefined {
    const { replica, settings } = this.#options;
    const { dirtyShareMin, lagMinMs, lagMaxMs } = settings().compaction;
    const { log, compaction } = replica;
    const isOldEnough = (index: number): boolean =>
      lagMinMs === 0 || (nowMs !== undefined && nowMs - writtenByMs(log.segments, index, replica.timeMs) >= lagMinMs);
    // A segment that was begun while the time was unknown counts as very old.
    const isLate = (segment: LogSegment | undefined): boolean =>
      nowMs !== undefined && segment !== undefined && nowMs - segment.createdTimeMs > lagMaxMs;
    const isOverdue = isLate(log.segments.find(({ nextOffset }) => nextOffset > compaction.to));
    const open = log.segments.at(-1);
    // New records would keep it too young for ever.
    if (isLate(open) && !isOldEnough(log.segments.length - 1)) log.sealBelow(log.endOffset);
    const isOpenLarge = open !== undefined && bytesFrom(open, compaction.to) >= OPEN_BYTES_MIN;
    const candidates = isOverdue || isOpenLarge ? log.segments : log.segments.slice(0, -1);
    const young = candidates.findIndex((_, index) => !isOldEnough(index));
    const old = young === -1 ? candidates : candidates.slice(0, young);
    const logEnd = rules === 1 ? log.endOffset - 1 : log.endOffset;
    const end = Math.min(old.at(-1)?.nextOffset ?? 0, logEnd, replica.lastStableOffset, this.#exportedTo());
    if (end <= compaction.to) return undefined;
    let [allBytes, dirtyBytes] = [0, 0];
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
