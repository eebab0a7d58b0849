/**
 * Schedules compaction for the partitions that this broker leads, and compacts its replicas. They take turns, one pass
 * each. A pass over a large replica takes minutes, so small ones have a lane of their own beside it.
 *
 * A leader asks its followers how far they are durably compacted.
 */

import type { RaftGroup, RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import { DiskError } from '../../../std/disk.ts';
import type { Environment, TimerHandle } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { LongWork } from '../../../std/long-work.ts';
import { Pace } from '../../../std/pace.ts';
import { budgetsOf } from '../../../std/work-budgets.ts';
import { group, int64, versioned } from '../../calls/binary.ts';
import { definePeerService } from '../../calls/peer-service.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { otherBrokers } from '../scrub/partition-repair.ts';
import { bytesFrom } from '../tier/stored-parts.ts';
import { type CleaningCounters, type CleaningOutcome, type CleaningTask, cleanLog } from './clean-log.ts';
import { type CleaningRoom, cleaningRoom } from './cleaning-room.ts';
import { MissingCodecError } from './filter-batch.ts';
import type { AdjustLimits, CompactedReplica, PartitionCompaction } from './partition-compaction.ts';
import { RecordPrice } from './record-price.ts';

/** Returns the offset to which a replica is durably compacted. */
export const COMPACTED = definePeerService({
  name: 'partition.compacted',
  request: versioned(group),
  response: versioned(int64),
});

const NOT_HERE = -1;
const ASK_TIMEOUT_MS = 5_000;
const SECRET_BYTES = 16;
/** The small replicas' share of log.cleaner.dedupe.buffer.size. */
const SMALL_TABLE_SHARE = 1 / 8;

export interface CleanedReplica extends CompactedReplica {
  compactionTask(): CleaningTask | undefined;
  didCompact(task: CleaningTask, to?: number): void;
}

export interface LedPartition {
  readonly group: Pick<RaftGroup, 'groupId' | 'membership'>;
  readonly compaction: PartitionCompaction;
}

export interface LogCleanerOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'request' | 'serve'>;
  readonly environment: Environment;
  readonly log: Log;
  /** log.cleaner.backoff.ms */
  readonly intervalMs: number;
  /** log.cleaner.dedupe.buffer.size */
  readonly tableBytes: number;
  /** log.cleaner.io.max.bytes.per.second */
  readonly bytesPerSecond: () => number;
  /** Running total over all replicas of this broker. */
  readonly entriesApplied: () => number;
  partitions(): Iterable<LedPartition>;
  replicas(): Iterable<readonly [GroupId, CleanedReplica]>;
  replicaOf(group: GroupId): CleanedReplica | undefined;
  /** Cluster time. If undefined, no record counts as old enough. */
  nextTimeMs(): number | undefined;
  /** disk.free.min.bytes */
  readonly freeMinBytes: number;
  isSpaceShort(): boolean;
  /** Topic and partition, for messages. */
  nameOf(group: GroupId): string;
  /** Makes a compaction durable, even if no entry was applied since the last checkpoint. */
  checkpoint(group: GroupId): void;
  onDamage(error: PartitionDamageError, log: SegmentedLog): void;
  /** Stops the broker. Called for any error other than corruption. */
  fail(error: unknown): void;
}

export interface CleanerMetrics extends CleaningCounters {
  /** Completed replica compactions. */
  runs: number;
}

/** A replica whose new files do not fit on the disk. */
export interface WaitingReplica {
  readonly name: string;
  readonly missingBytes: number;
}

interface Shortage extends WaitingReplica {
  readonly task: CleaningTask;
  readonly neededBytes: number;
  /** When retention advances the log start, less space may be needed. */
  readonly startOffset: number;
}

/** A replica that waits for its next pass, or is in one. */
interface Turn {
  readonly group: GroupId;
  readonly replica: CleanedReplica;
}

interface Lane {
  readonly tableBytes: number;
  /** The first is being compacted. */
  readonly turns: Turn[];
  /** Resolves when there are no turns left. */
  drained: Promise<void> | undefined;
}

/** From the round that finds a replica's task until it has none. */
interface Backlog {
  readonly sinceMs: number;
  readonly from: number;
  readonly totalBytes: number;
  share: number;
  /** The passes that were lost in a row. */
  restarts: number;
}

export class LogCleaner {
  readonly metrics: CleanerMetrics = { runs: 0, readBytes: 0, removedBytes: 0 };
  readonly #options: LogCleanerOptions;
  readonly #pace: Pace;
  readonly #price: RecordPrice;
  readonly #shortages = new Map<GroupId, Shortage>();
  #timer: TimerHandle | undefined;
  #lastRound = Promise.resolve();
  #isStopped = false;
  readonly #lanes: Readonly<Record<'small' | 'large', Lane>>;
  /** Oldest first. */
  readonly #backlogs = new Map<GroupId, Backlog>();
  #movedMs = 0;

  constructor(options: LogCleanerOptions) {
    this.#options = options;
    this.#pace = new Pace(options.environment, options.bytesPerSecond);
    this.#price = new RecordPrice(options.environment.clock, options.entriesApplied);
    const lane = (share: number): Lane => ({ tableBytes: share * options.tableBytes, turns: [], drained: undefined });
    this.#lanes = { small: lane(SMALL_TABLE_SHARE), large: lane(1 - SMALL_TABLE_SHARE) };
    COMPACTED.serve(options.raft, (groupId) => options.replicaOf(groupId)?.durablyCompactedTo ?? NOT_HERE);
  }

  start(): void {
    this.#timer = this.#options.environment.timers.after(this.#options.intervalMs, () => {
      this.#nextRound(this.#options.nextTimeMs(), undefined).then(
        () => this.#isStopped || this.start(),
        (error: unknown) => this.#isStopped || this.#options.fail(error),
      );
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** The age of the compaction backlog, or 0. */
  get behindMs(): number {
    const [oldest] = this.#backlogs.values();
    return oldest === undefined ? 0 : this.#nowMs - oldest.sinceMs;
  }

  get waitingForRoom(): readonly WaitingReplica[] {
    return [...this.#shortages.values()];
  }

  /** Without the replicas that wait for room. Waiting for a turn is not standing still. */
  get work(): readonly LongWork[] {
    return [...this.#backlogs]
      .filter(([group]) => !this.#shortages.has(group))
      .map(([group, { sinceMs, totalBytes, share, restarts }]) => ({
        name: this.#options.nameOf(group),
        doneBytes: Math.floor(share * totalBytes),
        totalBytes,
        ageMs: this.#nowMs - sinceMs,
        idleMs: this.#nowMs - Math.max(sinceMs, this.#movedMs),
        restarts,
      }));
  }

  /** Runs one round and all of its passes, after those that are running. */
  async run(nowMs: number | undefined, adjust?: AdjustLimits): Promise<void> {
    await this.#drained();
    await this.#nextRound(nowMs, adjust);
    await this.#drained();
  }

  get #nowMs(): number {
    return this.#options.environment.clock.monotonicMs();
  }

  #drained(): Promise<unknown> {
    return Promise.all([this.#lanes.small.drained, this.#lanes.large.drained]);
  }

  #nextRound(nowMs: number | undefined, adjust: AdjustLimits | undefined): Promise<void> {
    this.#lastRound = this.#lastRound.then(() => this.#round(nowMs, adjust));
    return this.#lastRound;
  }

  async #round(nowMs: number | undefined, adjust: AdjustLimits | undefined): Promise<void> {
    const silent = new Set<BrokerId>();
    for (const { group, compaction } of [...this.#options.partitions()]) {
      await compaction.maintain(nowMs, () => this.#askOthers(group, silent), adjust);
    }
    const waiting = new Map([...this.#options.replicas()].filter(([, each]) => each.compactionTask() !== undefined));
    for (const known of [this.#shortages, this.#backlogs])
      for (const group of known.keys()) if (!waiting.has(group)) known.delete(group);
    const { small, large } = this.#lanes;
    const queued = new Set([...small.turns, ...large.turns].map(({ replica }) => replica));
    for (const [group, replica] of waiting) if (!queued.has(replica)) this.#queue({ group, replica });
  }

  #queue(turn: Turn): void {
    const { log } = turn.replica;
    const budgets = budgetsOf(this.#options.environment);
    const isSmall = log.sizeBytes <= budgets.cleanerSmallBytes;
    if (!isSmall) budgets.filled('cleanerSmallBytes');
    if (!this.#backlogs.has(turn.group)) {
      const from = turn.replica.compactionTask()!.doneTo;
      const totalBytes = log.segments.reduce((sum, segment) => sum + bytesFrom(segment, from), 0);
      this.#backlogs.set(turn.group, { sinceMs: this.#nowMs, from, totalBytes, share: 0, restarts: 0 });
    }
    const lane = isSmall ? this.#lanes.small : this.#lanes.large;
    lane.turns.push(turn);
    lane.drained ??= this.#drain(lane).catch((error: unknown) => {
      if (!this.#isStopped) this.#options.fail(error);
    });
  }

  /** A replica that cannot go on waits for the next round. */
  async #drain(lane: Lane): Promise<void> {
    for (let turn = lane.turns[0]; turn !== undefined && !this.#isStopped; turn = lane.turns[0]) {
      const hasMore = await this.#takeTurn(turn, lane.tableBytes);
      lane.turns.shift();
      if (hasMore) lane.turns.push(turn);
    }
    lane.drained = undefined;
  }

  /** Returns true if the replica needs another pass. */
  async #takeTurn({ group, replica }: Turn, tableBytes: number): Promise<boolean> {
    const task = replica.compactionTask();
    if (task === undefined || !(await this.#isWorthTrying(group, replica, task))) return false;
    const outcome = await this.#clean(group, replica, task, tableBytes);
    const backlog = this.#backlogs.get(group);
    if (outcome.kind === 'noRoom')
      this.#noteShortage(group, { ...outcome, task, startOffset: replica.log.startOffset });
    if (outcome.kind === 'interrupted' && backlog !== undefined) backlog.restarts++;
    if (outcome.kind === 'noRoom' || outcome.kind === 'interrupted') return false;
    this.#shortages.delete(group);
    replica.didCompact(task, outcome.kind === 'passed' ? outcome.to : task.to);
    this.#options.checkpoint(group);
    if (backlog !== undefined) backlog.restarts = 0;
    if (outcome.kind === 'passed') return true;
    this.metrics.runs++;
    if (replica.compactionTask() === undefined) this.#backlogs.delete(group);
    return false;
  }

  #noteShortage(group: GroupId, shortage: Omit<Shortage, 'name'>): void {
    const name = this.#options.nameOf(group);
    const { missingBytes } = shortage;
    if (!this.#shortages.has(group))
      this.#options.log.warn({ partition: name, missingBytes }, 'Compaction is waiting for disk space');
    this.#shortages.set(group, { ...shortage, name });
  }

  async #room(): Promise<CleaningRoom> {
    const { environment, freeMinBytes, isSpaceShort } = this.#options;
    const { freeBytes } = await environment.disk.space();
    return cleaningRoom({ freeBytes, freeMinBytes, isShort: isSpaceShort() });
  }

  /** False while the last attempt would only fail again. */
  async #isWorthTrying(group: GroupId, { log }: CleanedReplica, task: CleaningTask): Promise<boolean> {
    const shortage = this.#shortages.get(group);
    if (shortage?.task !== task || shortage.startOffset !== log.startOffset) return true;
    const missingBytes = shortage.neededBytes - (await this.#room()).temporaryBytes;
    if (missingBytes > 0) this.#shortages.set(group, { ...shortage, missingBytes });
    return missingBytes <= 0;
  }

  async #clean(
    group: GroupId,
    replica: CleanedReplica,
    task: CleaningTask,
    tableBytes: number,
  ): Promise<CleaningOutcome> {
    const { environment, log, onDamage } = this.#options;
    const { timers, random } = environment;
    const backlog = this.#backlogs.get(group);
    try {
      return await cleanLog(replica.log, task, {
        timers,
        pace: this.#pace,
        recordPriceBytes: () => this.#price.bytes(this.behindMs),
        tableBytes,
        budgets: budgetsOf(environment),
        counters: this.metrics,
        newSecret: () => random.bytes(SECRET_BYTES),
        isStopped: () => this.#isStopped,
        room: () => this.#room(),
        checkpoint: () => this.#options.checkpoint(group),
        onProgress: (offset) => {
          this.#movedMs = this.#nowMs;
          if (backlog !== undefined && task.to > backlog.from)
            backlog.share = Math.max(backlog.share, (offset - backlog.from) / (task.to - backlog.from));
        },
      });
    } catch (error) {
      if (error instanceof PartitionDamageError) onDamage(error, replica.log);
      else if (error instanceof DiskError && !replica.log.isClosed) throw error;
      else if (!(error instanceof DiskError || error instanceof MissingCodecError)) throw error;
      log.warn({ reason: error.message }, 'Failed to compact a partition');
      return { kind: 'interrupted' };
    }
  }

  /** The offset to which all other replicas are durably compacted. `silent` collects brokers to skip this round. */
  async #askOthers({ groupId, membership }: LedPartition['group'], silent: Set<BrokerId>): Promise<number | undefined> {
    const { brokerId, raft } = this.#options;
    let least = Number.POSITIVE_INFINITY;
    const others = otherBrokers({ membership }, brokerId);
    if (others.some((broker) => silent.has(broker))) return undefined;
    for (const broker of others) {
      try {
        least = Math.min(least, await COMPACTED.call(raft, broker, groupId, ASK_TIMEOUT_MS));
      } catch {
        silent.add(broker);
        return undefined;
      }
    }
    return least;
  }
}
