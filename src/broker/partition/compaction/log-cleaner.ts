/**
 * Schedules compaction for the partitions that this broker leads, and compacts its replicas one at a time.
 *
 * A leader asks its followers how far they are durably compacted.
 */
import type { RaftGroup, RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import { DiskError } from '../../../std/disk.ts';
import type { Environment, TimerHandle } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import { Pace } from '../../../std/pace.ts';
import { group, int64, versioned } from '../../calls/binary.ts';
import { definePeerService } from '../../calls/peer-service.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { otherBrokers } from '../scrub/partition-repair.ts';
import { type CleaningCounters, type CleaningTask, cleanLog } from './clean-log.ts';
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

export interface CleanedReplica extends CompactedReplica {
  compactionTask(): CleaningTask | undefined;
  didCompact(task: CleaningTask): void;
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

export class LogCleaner {
  readonly metrics: CleanerMetrics = { runs: 0, readBytes: 0, removedBytes: 0 };
  readonly #options: LogCleanerOptions;
  readonly #pace: Pace;
  readonly #price: RecordPrice;
  readonly #shortages = new Map<GroupId, Shortage>();
  #timer: TimerHandle | undefined;
  #lastRound = Promise.resolve();
  #isStopped = false;
  /** Since when there has continuously been a backlog. Undefined if there is none. */
  #behindSinceMs: number | undefined;

  constructor(options: LogCleanerOptions) {
    this.#options = options;
    this.#pace = new Pace(options.environment, options.bytesPerSecond);
    this.#price = new RecordPrice(options.environment.clock, options.entriesApplied);
    COMPACTED.serve(options.raft, (groupId) => options.replicaOf(groupId)?.durablyCompactedTo ?? NOT_HERE);
  }

  start(): void {
    this.#timer = this.#options.environment.timers.after(this.#options.intervalMs, () => {
      this.run(this.#options.nextTimeMs()).then(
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
    return this.#behindSinceMs === undefined ? 0 : this.#options.environment.clock.monotonicMs() - this.#behindSinceMs;
  }

  get waitingForRoom(): readonly WaitingReplica[] {
    return [...this.#shortages.values()];
  }

  /** Runs one round, after the one that is running. */
  run(nowMs: number | undefined, adjust?: AdjustLimits): Promise<void> {
    this.#lastRound = this.#lastRound.then(() => this.#round(nowMs, adjust));
    return this.#lastRound;
  }

  async #round(nowMs: number | undefined, adjust: AdjustLimits | undefined): Promise<void> {
    const silent = new Set<BrokerId>();
    for (const { group, compaction } of [...this.#options.partitions()]) {
      await compaction.maintain(nowMs, () => this.#askOthers(group, silent), adjust);
    }
    const waiting = [...this.#options.replicas()].filter(([, replica]) => replica.compactionTask() !== undefined);
    if (waiting.length > 0) this.#behindSinceMs ??= this.#options.environment.clock.monotonicMs();
    const groups = new Set(waiting.map(([group]) => group));
    for (const group of this.#shortages.keys()) if (!groups.has(group)) this.#shortages.delete(group);
    let left = waiting.length;
    for (const [group, replica] of waiting) {
      if (this.#isStopped) return;
      const task = replica.compactionTask();
      if (task !== undefined && !(await this.#clean(group, replica, task))) continue;
      left--;
      if (task !== undefined) this.#options.checkpoint(group);
    }
    if (left === 0) this.#behindSinceMs = undefined;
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

  async #clean(group: GroupId, replica: CleanedReplica, task: CleaningTask): Promise<boolean> {
    const { environment, tableBytes, log, onDamage } = this.#options;
    const { timers, random } = environment;
    try {
      if (!(await this.#isWorthTrying(group, replica, task))) return false;
      const outcome = await cleanLog(replica.log, task, {
        timers,
        pace: this.#pace,
        recordPriceBytes: () => this.#price.bytes(this.behindMs),
        tableBytes,
        counters: this.metrics,
        newSecret: () => random.bytes(SECRET_BYTES),
        isStopped: () => this.#isStopped,
        room: () => this.#room(),
        checkpoint: () => this.#options.checkpoint(group),
      });
      if (outcome.kind === 'noRoom') {
        const name = this.#options.nameOf(group);
        const { missingBytes } = outcome;
        if (!this.#shortages.has(group))
          log.warn({ partition: name, missingBytes }, 'Compaction is waiting for disk space');
        this.#shortages.set(group, { ...outcome, name, task, startOffset: replica.log.startOffset });
      }
      if (outcome.kind !== 'done') return false;
      this.#shortages.delete(group);
      replica.didCompact(task);
      this.metrics.runs++;
      return true;
    } catch (error) {
      if (error instanceof PartitionDamageError) onDamage(error, replica.log);
      else if (error instanceof DiskError && !replica.log.isClosed) throw error;
      else if (!(error instanceof DiskError || error instanceof MissingCodecError)) throw error;
      log.warn({ reason: error.message }, 'Failed to compact a partition');
      return false;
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
        // The broker is offline, or its version lacks this service.
        silent.add(broker);
        return undefined;
      }
    }
    return least;
  }
}
