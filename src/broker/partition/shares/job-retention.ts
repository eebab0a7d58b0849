/** Keeps expired records that are delayed jobs, unfinished jobs of workers, or open dead letters. */
import type { DueTime } from '../../../std/due-time.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import type { PartitionLog } from '../partition-log.ts';
import { type RetentionHold, sizesOnDisk } from '../retention-hold.ts';
import type { DelayedJob } from './delay-block.ts';
import { DelayHold } from './delay-hold.ts';
import type { ShareState } from './share-state.ts';

/** What the queues module provides, because only other partitions can tell whether a letter is open. */
export interface JobKeeper {
  readonly hold: RetentionHold;
  /** The offset of the first letter that may be open, or the end of the range. */
  firstOpenLetter(log: PartitionLog, range: OffsetRange): Promise<number>;
  /** Counts the open letters. The result tells their groups, once the letters are deleted. */
  prepareLoss(log: PartitionLog, range: OffsetRange): Promise<() => void>;
}

export interface JobRetentionOptions {
  readonly log: PartitionLog;
  readonly groups: () => ReadonlyMap<string, ShareState>;
  readonly settings: () => TopicSettings;
  readonly delays: () => TopicSettings['delays'];
  readonly keeper: JobKeeper | undefined;
  /** The time between a recovery point and its restore. */
  readonly pauseMs: number;
}

/** What a round of retention would delete. */
export interface Expiry {
  readonly to: number;
  /** The limits that were chosen for the topic delete the records below this offset. */
  readonly boundTo: number;
  /** It is -Infinity while the time is uncertain. */
  readonly nowMs: number;
  readonly dueMsOf: DueTime;
}

export interface Deletion {
  readonly to: number;
  readonly onDeleted?: () => void;
}

export class JobRetention {
  readonly #options: JobRetentionOptions;
  #delayHold: DelayHold | undefined;
  /** No letter below this offset is open. */
  #handledTo = 0;

  constructor(options: JobRetentionOptions) {
    this.#options = options;
  }

  /** The delayed job at which the last search ended. */
  get heldBy(): DelayedJob | undefined {
    return this.#delayHold?.heldBy;
  }

  /** Whether {@link spare} could keep anything. */
  get isNeeded(): boolean {
    const { groups, delays, settings } = this.#options;
    return groups().size > 0 || this.#isQueue || delays()?.mode === 'true' || settings().takesDeadLetters === true;
  }

  /** Whether the topic keeps unfinished jobs, and no share group has started. Dead letters need no reader. */
  get awaitsFirstGroup(): boolean {
    const { groups, settings } = this.#options;
    return this.#isQueue && !settings().takesDeadLetters && groups().size === 0;
  }

  /** The age at which the unfinished records of any share group expire. */
  get unfinishedMs(): number {
    const { retentionMs, unfinishedRetentionMs = 0 } = this.#options.settings();
    return retentionMs < 0 ? retentionMs : retentionMs + unfinishedRetentionMs;
  }

  /** The offset below which all share groups have finished, including one that is yet to start. */
  get finishedTo(): number {
    return this.#finishedToBy(() => true);
  }

  /** Whether the group's unfinished records are kept after they have expired. */
  keeps(group: ShareState): boolean {
    return group.traits.hasWorkers || this.#isQueue;
  }

  /** Deletes nothing if the topic's configs, the leadership or a group's start change meanwhile. */
  async spare(expiry: Expiry): Promise<Deletion> {
    const { log, settings, keeper } = this.#options;
    const before = {
      settings: settings(),
      term: log.leaderEpoch,
      finishedTo: this.finishedTo,
      keptFrom: this.#keptFrom,
    };
    const allowedTo = this.#options.delays()?.mode === 'true' ? await this.#undelayedTo(expiry, expiry.to) : expiry.to;
    const openFrom = await this.#firstOpenLetter(allowedTo);
    const keptFrom = Math.min(allowedTo, Math.max(expiry.boundTo, Math.min(before.keptFrom, openFrom)));
    const to = this.#withinLimit(allowedTo, await this.#withImpliedDelays(expiry, keptFrom));
    const onDeleted = to > openFrom ? await keeper?.prepareLoss(log, { from: openFrom, to }) : undefined;
    const hasMovedBack =
      this.finishedTo < Math.min(to, before.finishedTo) || this.#keptFrom < Math.min(to, before.keptFrom);
    const isOutdated = settings() !== before.settings || !log.isReady || log.leaderEpoch !== before.term;
    return isOutdated || hasMovedBack ? { to: 0 } : { to, ...(onDeleted && { onDeleted }) };
  }

  /** To be called when nothing has expired, or this broker no longer leads. */
  release(): void {
    const { keeper, log } = this.#options;
    keeper?.hold.release(log);
  }

  get #isQueue(): boolean {
    return (this.#options.settings().unfinishedRetentionMs ?? 0) > 0;
  }

  get #keptFrom(): number {
    return this.#finishedToBy((group) => this.keeps(group));
  }

  #finishedToBy(counts: (group: ShareState) => boolean): number {
    const groups = [...this.#options.groups().values()].filter(counts);
    return this.awaitsFirstGroup ? 0 : Math.min(...groups.map(({ startOffset }) => startOffset));
  }

  async #firstOpenLetter(to: number): Promise<number> {
    const { log, settings, keeper } = this.#options;
    if (keeper === undefined || !settings().takesDeadLetters) return to;
    const from = Math.max(this.#handledTo, log.logStartOffset);
    if (from < to) this.#handledTo = await keeper.firstOpenLetter(log, { from, to });
    return Math.min(to, Math.max(from, this.#handledTo));
  }

  /** Anyone can set the header, so without the config it keeps only what a share group has yet to finish. */
  async #withImpliedDelays(expiry: Expiry, to: number): Promise<number> {
    const { delays, groups } = this.#options;
    return delays()?.mode === 'auto' && groups().size > 0 ? this.#undelayedTo(expiry, to, delays()!.maxMs) : to;
  }

  /** The end of the last segment below `to` that has no delayed job that is needed. */
  async #undelayedTo({ nowMs, dueMsOf }: Expiry, to: number, impliedMaxMs?: number): Promise<number> {
    const { log, groups, pauseMs } = this.#options;
    const finishedTo = groups().size === 0 ? 0 : this.finishedTo;
    const rules = { nowMs, dueMsOf, finishedTo, pauseMs, impliedMaxMs, unfinishedMs: this.unfinishedMs };
    this.#delayHold ??= new DelayHold(log);
    const freeTo = await this.#delayHold.freeTo(to, rules);
    return freeTo === to ? to : (log.parts.findLast(({ nextOffset }) => nextOffset <= freeTo)?.nextOffset ?? 0);
  }

  /** Keeps the records from `keptFrom` on, as far as the broker's limit allows. */
  #withinLimit(to: number, keptFrom: number): number {
    const { log, keeper } = this.#options;
    if (keeper !== undefined && log.isReady && keptFrom < to)
      return keeper.hold.limit(log, sizesOnDisk(log), to, keptFrom) ?? 0;
    this.release();
    return to;
  }
}
