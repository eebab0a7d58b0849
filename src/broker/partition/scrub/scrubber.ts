/**
 * Finds and repairs corruption before a consumer needs the data.
 *
 * Rate-limited background passes verify every batch on this broker, and repair it from peers (partition-repair.ts). A
 * leader also compares digests with its followers. That verifies their files, so their own passes skip those ranges.
 * Operators can start a full-speed pass. Corruption found by a read is repaired at once, and failed repairs are
 * retried.
 */

import type { RaftGroups } from '../../../raft/raft-group.ts';
import { assert } from '../../../std/assert.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { DiskError } from '../../../std/disk.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { PartitionResources } from '../log/partition-resources.ts';
import { findBatch } from '../log/segment-reader.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { storedBaseOffset } from '../log/stored-batch.ts';
import { otherBrokers, PartitionRepair, type RepairMetrics, type ScrubTarget } from './partition-repair.ts';
import { ScrubPace } from './scrub-pace.ts';
import {
  type CompactedPlace,
  DIGEST,
  type RangeDigest,
  READ,
  READ_COMPACTED,
  RESTORE,
  ScrubPeers,
} from './scrub-peers.ts';
import { FINISHED, ScrubPosition } from './scrub-position.ts';

/** The longest time that the range of one digest may take to read. */
const RANGE_SECONDS_MAX = 10;
/** The first pass begins this long after the start, if the interval is not shorter. */
const FIRST_PASS_MS = 30_000;
/** Each replica has a fixed cost that the byte rate ignores. The pause keeps thousands of small ones cheap. */
const REPLICA_PAUSE_MS = 30;
/** A pass saves its position this often, if the interval is not shorter. */
const SAVE_MS = 30_000;
/** Delay before a failed repair is retried. */
const RETRY_MS = 5_000;

export interface ScrubMetrics extends RepairMetrics {
  /** Read and checked. */
  bytes: number;
  /** Ranges that matched on all replicas that responded. */
  rangesVerified: number;
  /** Ranges that differed although all batch checksums were valid. */
  mismatches: number;
  passes: number;
}

/** One replica's result. Includes corruption found by reads and digest requests since the previous pass. */
export interface ScrubRow {
  readonly name: string;
  readonly role: string;
  bytes: number;
  rangesCompared: number;
  found: number;
  repaired: number;
  mismatches: number;
  /** `unfinished`: the pass was interrupted or the replica was closed. */
  state: 'running' | 'whole' | 'damaged' | 'unfinished';
}

/** The running pass, or else the last one. */
export interface ScrubReport {
  readonly pass: number;
  isRunning: boolean;
  readonly rows: ScrubRow[];
}

export interface ScrubberOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'request' | 'serve' | 'isBrokerLive'>;
  readonly resources: PartitionResources;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  readonly bytesPerSecond: number;
  /** Time between the starts of two passes. */
  readonly intervalMs: number;
  targets(): Iterable<ScrubTarget>;
  targetOf(group: GroupId): ScrubTarget | undefined;
  /** Writes a new checkpoint, even if nothing changed. */
  checkpointAgain(group: GroupId): void;
  /** Stops the broker after an unexpected error. */
  fail(error: unknown): void;
}

export class Scrubber {
  readonly #options: ScrubberOptions;
  readonly #pace: ScrubPace;
  readonly #peers: ScrubPeers;
  readonly #repair: PartitionRepair;
  readonly #counts = { bytes: 0, rangesVerified: 0, mismatches: 0, passes: 0 };
  readonly #position: ScrubPosition;
  /** Files under repair because a read found corruption. */
  readonly #healing = new Set<string>();
  #report: ScrubReport = { pass: 0, isRunning: false, rows: [] };
  #savedMs = 0;
  #running: Promise<ScrubReport> | undefined;
  /** A requested pass that is waiting for the running one. */
  #asked: Promise<ScrubReport> | undefined;
  #isHurried = false;
  #retry: Promise<void> | undefined;

  constructor(options: ScrubberOptions) {
    this.#options = options;
    const { clock, timers, brokerId, raft, resources, log } = options;
    this.#position = new ScrubPosition(resources.disk, clock);
    this.#pace = new ScrubPace(clock, timers, options.bytesPerSecond);
    this.#peers = new ScrubPeers(raft);
    const isStopped = (): boolean => this.#pace.isStopped;
    const { windowBytes } = this.#pace;
    this.#repair = new PartitionRepair({ brokerId, raft, peers: this.#peers, resources, log, isStopped, windowBytes });
    READ.serve(raft, ({ group, offset, maxBytes }) => this.#read(group, offset, maxBytes));
    READ_COMPACTED.serve(raft, ({ group, ...place }) => this.#readCompacted(group, place));
    DIGEST.serve(raft, ({ group, range, isFullSpeed }) => this.#digest(group, range, isFullSpeed));
    RESTORE.serve(raft, async ({ group, range, source }) => ({
      hasFailed: !(await this.#restore(group, range, source)),
    }));
  }

  get metrics(): ScrubMetrics {
    return { ...this.#repair.metrics, ...this.#counts };
  }

  get damagedReplicas(): number {
    return this.#repair.damagedReplicas;
  }

  get ageMs(): number {
    return this.#position.ageMs;
  }

  get report(): ScrubReport {
    return this.#report;
  }

  start(): void {
    this.#inBackground().catch((error: unknown) => this.#failed(error));
  }

  stop(): void {
    this.#pace.stop();
  }

  /**
   * Runs a full-speed pass, after finishing a running one unthrottled. It also reports what that one repairs meanwhile.
   * Callers that wait share the same pass.
   */
  scrubNow(): Promise<ScrubReport> {
    if (this.#running === undefined) return this.#pass(true);
    this.#isHurried = true;
    this.#asked ??= this.#passAfterRunning();
    return this.#asked;
  }

  async #passAfterRunning(): Promise<ScrubReport> {
    const endedBefore = new Set(this.#report.rows.filter(({ state }) => state !== 'running'));
    const meanwhile: ScrubRow[] = [];
    while (this.#running !== undefined) {
      for (const row of (await this.#running).rows) if (row.repaired > 0 && !endedBefore.has(row)) meanwhile.push(row);
    }
    this.#isHurried = false;
    this.#asked = undefined;
    const report = await this.#pass(true);
    for (const earlier of meanwhile) addRepairs(report.rows, earlier);
    return report;
  }

  /** Starts repairing a file in which a read found corruption. */
  repairNow(target: ScrubTarget, { path }: PartitionDamageError): void {
    const segment = target.log.segments.find(({ logPath }) => logPath === path);
    if (segment === undefined || this.#healing.has(path) || this.#pace.isStopped) return;
    this.#healing.add(path);
    this.#repair
      .walkKept(target, segment, () => undefined)
      .then(
        (walk) => {
          this.#healing.delete(path);
          if (!walk.isWhole) this.#retryLater();
        },
        (error: unknown) => {
          this.#healing.delete(path);
          this.#failed(error);
        },
      );
  }

  async #inBackground(): Promise<void> {
    const { clock, intervalMs } = this.#options;
    await this.#position.load().catch((error: unknown) => this.#failed(error));
    await this.#pace.pause(Math.min(FIRST_PASS_MS, intervalMs));
    while (!this.#pace.isStopped) {
      const beganMs = clock.monotonicMs();
      while (this.#running !== undefined) await this.#running;
      await this.#pass(false);
      await this.#pace.pause(Math.max(0, beganMs + intervalMs - clock.monotonicMs()));
    }
  }

  #pass(isFullSpeed: boolean): Promise<ScrubReport> {
    if (this.#pace.isStopped) return Promise.resolve(this.#report);
    assert(this.#running === undefined, 'Only one scrub pass may run at a time');
    const report = { pass: ++this.#counts.passes, isRunning: true, rows: [] };
    this.#report = report;
    this.#running = this.#walkAll(report, isFullSpeed)
      .then(() => report)
      .finally(() => {
        report.isRunning = false;
        this.#running = undefined;
      });
    return this.#running;
  }

  async #walkAll({ rows }: ScrubReport, isFullSpeed: boolean): Promise<void> {
    this.#savedMs = this.#options.clock.monotonicMs();
    const ledFirst = [...this.#options.targets()].sort((some, other) => Number(isLed(other)) - Number(isLed(some)));
    for (const target of ledFirst) {
      const from = this.#uncheckedOffset(target, isFullSpeed);
      if (from > 0 && from >= target.log.endOffset) continue;
      const row: ScrubRow = {
        name: target.name,
        role: target.group.role,
        bytes: 0,
        rangesCompared: 0,
        found: 0,
        repaired: 0,
        mismatches: 0,
        state: 'running',
      };
      rows.push(row);
      try {
        await this.#replica(target, row, isFullSpeed);
      } catch (error) {
        this.#failed(error);
        row.state = 'unfinished';
      }
      if (!isFullSpeed && !this.#isHurried) await this.#pace.pause(REPLICA_PAUSE_MS);
      await this.#saveIfDue();
      if (this.#pace.isStopped) return;
    }
    await this.#position.completePass().catch((error: unknown) => this.#failed(error));
  }

  /** An operator's pass skips nothing. Nor is a corrupt replica resumed, as a partial walk would declare it intact. */
  #uncheckedOffset(target: ScrubTarget, isFullSpeed: boolean): number {
    return isFullSpeed || this.#repair.isDamaged(target) ? 0 : this.#position.offsetOf(target);
  }

  async #saveIfDue(): Promise<void> {
    const { clock, intervalMs, fail } = this.#options;
    const isDue = clock.monotonicMs() - this.#savedMs >= Math.min(SAVE_MS, intervalMs);
    if (!isDue || this.#pace.isStopped) return;
    await this.#position.save().catch((error: unknown) => {
      if (!this.#pace.isStopped) fail(error);
    });
    this.#savedMs = clock.monotonicMs();
  }

  async #replica(target: ScrubTarget, row: ScrubRow, isFullSpeed: boolean): Promise<void> {
    const { log, group } = target;
    const { budgets } = this.#options.resources;
    const rangeBytes = Math.min(budgets.scrubRangeBytes, this.#options.bytesPerSecond * RANGE_SECONDS_MAX);
    if (log.segments.some(({ sizeBytes }) => sizeBytes > rangeBytes)) budgets.filled('scrubRangeBytes');
    // Followers rely on the leader's digest requests, so batches missing from these files would go unchecked.
    if (isLed(target)) await log.writeOutNow();
    let isWhole = true;
    for (const segment of [...log.segments]) {
      const from = this.#uncheckedOffset(target, isFullSpeed);
      if (segment.isDropped || segment.writtenBytes === 0 || segment.nextOffset <= from) continue;
      const comparison = new Comparison(rangeBytes, (range, own) =>
        this.#compare(target, row, range, own, isFullSpeed),
      );
      // Replicas compact at different times, so compacted segments only get their checksums verified. A leader change
      // during the comparison is harmless, because the range is committed.
      const isCompared = isLed(target) && segment.gapsTo === 0;
      const visit = async (bytes: Uint8Array): Promise<void> => {
        row.bytes += bytes.length;
        this.#counts.bytes += bytes.length;
        if (isCompared) await comparison.add(bytes);
        // The position stays before unrepaired corruption, so that a restart finds it again.
        if (isWhole) this.#position.advance(target, storedBaseOffset(bytes, 0));
        await this.#saveIfDue();
        if (!isFullSpeed && !this.#isHurried) await this.#pace.spend(bytes.length);
      };
      const walk = await this.#repair.walkKept(target, segment, visit, from);
      if (walk.isWhole) await comparison.finish(walk.nextOffset);
      if (walk.isWhole && isWhole) this.#position.advance(target, walk.nextOffset);
      if (this.#pace.isStopped || log.isClosed) {
        row.state = 'unfinished';
        return;
      }
      if (walk.isWhole || segment.isDropped) continue;
      isWhole = false;
      this.#retryLater();
    }
    const flaw = log.isClosed ? undefined : await target.stateFlaw();
    if (flaw !== undefined) {
      row.found++;
      this.#repair.metrics.damageFound++;
      this.#options.log.error(
        { event: 'checkpoint-damaged', groupId: group.groupId, replicaId: group.replicaId, flaw },
        'A checkpoint file is corrupt; writing a new checkpoint',
      );
      this.#options.checkpointAgain(group.groupId);
      row.repaired++;
    }
    const { found, repaired } = this.#repair.takeTally(target);
    row.found += found;
    row.repaired += repaired;
    row.state = isWhole ? 'whole' : 'damaged';
    if (isWhole) this.#position.advance(target, FINISHED);
  }

  /** Compares a locally intact range with the other replicas, and repairs the minority. */
  async #compare(
    target: ScrubTarget,
    row: ScrubRow,
    range: OffsetRange,
    own: RangeDigest,
    isFullSpeed: boolean,
  ): Promise<void> {
    const { brokerId, raft, log } = this.#options;
    const { groupId, membership } = target.group;
    const others = otherBrokers(target.group, brokerId).filter((broker) => raft.isBrokerLive(broker));
    if (others.length === 0) return;
    const answers = await Promise.all(
      others.map(async (broker) => ({
        broker,
        digest: await this.#peers.digest(broker, groupId, range, isFullSpeed || this.#isHurried),
      })),
    );
    const known = answers.filter(({ digest }) => digest !== undefined);
    if (known.length === 0) return;
    row.rangesCompared++;
    const held = [{ broker: brokerId, digest: own }, ...known].map(({ broker, digest }) => ({
      broker,
      key: keyOf(digest!),
    }));
    if (held.every(({ key }) => key === keyOf(own))) {
      this.#counts.rangesVerified++;
      return;
    }
    row.mismatches++;
    this.#counts.mismatches++;
    log.error(
      { groupId, ...range, replicas: held },
      'Replicas hold different batches although all checksums are valid',
    );
    // Learners do not vote: they copied the leader's files, and would double its weight.
    const voters = new Set(membership.voters.map((voter) => voter.brokerId));
    const majority = held.find(
      ({ key }) => held.filter((one) => one.key === key && voters.has(one.broker)).length * 2 > voters.size,
    )?.key;
    if (majority === undefined) return;
    const source = held.find(({ key }) => key === majority)!.broker;
    for (const { broker, key } of held) {
      if (key === majority) continue;
      const isRestored =
        broker === brokerId
          ? await this.#restore(groupId, range, source)
          : await this.#peers.restore(broker, groupId, range, source);
      log.info({ groupId, ...range, broker, source, isRestored }, "Told a replica to copy the majority's batches");
      if (isRestored) row.repaired++;
    }
  }

  async #read(group: GroupId, offset: number, maxBytes: number): Promise<readonly Uint8Array[] | undefined> {
    const target = this.#targetOf(group);
    if (target === undefined) return undefined;
    const { log } = target;
    if (offset >= log.endOffset) return undefined;
    // Compacted segments are served by `#readCompacted` only.
    if (offset >= log.localStartOffset && log.segmentOf(offset).gapsTo > 0) return undefined;
    try {
      const pieces =
        offset < log.localStartOffset
          ? await deletedBatches(log, offset, maxBytes)
          : (await log.read(offset, maxBytes, true))?.pieces;
      const first = pieces?.[0];
      return first === undefined || storedBaseOffset(first, 0) !== offset ? undefined : pieces;
    } catch (error) {
      if (!(error instanceof PartitionDamageError)) throw error;
      this.repairNow(target, error);
      return undefined;
    }
  }

  /** Reads the files directly, because cached batches are not compacted. */
  async #readCompacted(group: GroupId, place: CompactedPlace): Promise<Uint8Array | undefined> {
    const target = this.#targetOf(group);
    if (target === undefined || (target.compactedTo?.() ?? 0) < place.compactedTo) return undefined;
    const { log } = target;
    await log.writeOutNow();
    try {
      for (let { offset } = place; offset >= log.localStartOffset && offset < log.endOffset;) {
        const segment = log.segmentOf(offset);
        const read = await log.readFile(segment, offset, place.maxBytes, segment.writtenBytes);
        if (read === undefined || read.bytes.length > 0) return read?.bytes;
        offset = read.nextOffset;
      }
      return undefined;
    } catch (error) {
      if (!(error instanceof PartitionDamageError)) throw error;
      this.repairNow(target, error);
      return undefined;
    }
  }

  async #digest(group: GroupId, range: OffsetRange, isFullSpeed: boolean): Promise<RangeDigest | undefined> {
    // Waiting only for earlier reads keeps the rate, and lets the leader read its next range meanwhile.
    if (!isFullSpeed) await this.#pace.spend(0);
    const target = this.#targetOf(group);
    if (target === undefined) return undefined;
    const { log } = target;
    if (!hasRange(log, range)) return undefined;
    await log.writeOutNow();
    const digest = { sizeBytes: 0, checksum: 0 };
    try {
      for (let offset = range.from; offset < range.to;) {
        if (log.isClosed || !hasRange(log, { from: offset, to: range.to })) return undefined;
        const segment = log.segmentOf(offset);
        if (segment.gapsTo > 0) return undefined;
        const start = await findBatch(this.#options.resources, segment, offset);
        if (start === undefined || start.baseOffset !== offset) return undefined;
        const walk = await this.#repair.walk(
          target,
          segment,
          (bytes) => {
            digest.sizeBytes += bytes.length;
            digest.checksum = crc32c(bytes, digest.checksum);
            this.#counts.bytes += bytes.length;
            if (!isFullSpeed) this.#pace.charge(bytes.length);
          },
          start,
          range.to,
        );
        if (!walk.isWhole) {
          this.#retryLater();
          return undefined;
        }
        offset = walk.nextOffset;
      }
    } catch (error) {
      if (!(error instanceof PartitionDamageError)) throw error;
      this.repairNow(target, error);
      return undefined;
    }
    this.#position.noteCompared(target, range);
    return digest;
  }

  async #restore(group: GroupId, range: OffsetRange, source: BrokerId): Promise<boolean> {
    const target = this.#targetOf(group);
    if (target === undefined) return false;
    try {
      return await this.#repair.restore(target, range, source);
    } catch (error) {
      if (!(error instanceof PartitionDamageError)) throw error;
      this.repairNow(target, error);
      return false;
    }
  }

  #targetOf(group: GroupId): ScrubTarget | undefined {
    return this.#pace.isStopped ? undefined : this.#options.targetOf(group);
  }

  #retryLater(): void {
    // After a stop, pauses return immediately and the retries would spin.
    if (this.#pace.isStopped) return;
    this.#retry ??= this.#retryDamaged().then(
      () => {
        this.#retry = undefined;
        if (this.#repair.damaged.length > 0) this.#retryLater();
      },
      (error: unknown) => {
        this.#retry = undefined;
        this.#failed(error);
      },
    );
  }

  async #retryDamaged(): Promise<void> {
    await this.#pace.pause(RETRY_MS);
    for (const { target, segment } of this.#repair.damaged) {
      if (this.#pace.isStopped) return;
      await this.#repair.walkKept(target, segment, () => undefined);
    }
  }

  /** Open and read errors may be transient. A write error has already stopped the broker. */
  #failed(error: unknown): void {
    if (this.#pace.isStopped) return;
    if (error instanceof DiskError) this.#options.log.warn({ reason: error.message }, 'Failed to scrub files');
    else this.#options.fail(error);
  }
}

/** Splits the visited batches into ranges and computes their digests. */
class Comparison {
  readonly #rangeBytes: number;
  readonly #compare: (range: OffsetRange, own: RangeDigest) => Promise<void>;
  #from: number | undefined;
  #own = { sizeBytes: 0, checksum: 0 };

  constructor(rangeBytes: number, compare: (range: OffsetRange, own: RangeDigest) => Promise<void>) {
    this.#rangeBytes = rangeBytes;
    this.#compare = compare;
  }

  async add(bytes: Uint8Array): Promise<void> {
    const baseOffset = storedBaseOffset(bytes, 0);
    if (this.#own.sizeBytes >= this.#rangeBytes) await this.finish(baseOffset);
    this.#from ??= baseOffset;
    this.#own = {
      sizeBytes: this.#own.sizeBytes + bytes.length,
      checksum: crc32c(bytes, this.#own.checksum),
    };
  }

  async finish(to: number): Promise<void> {
    const from = this.#from;
    const own = this.#own;
    this.#from = undefined;
    this.#own = { sizeBytes: 0, checksum: 0 };
    if (from !== undefined) await this.#compare({ from, to }, own);
  }
}

/** Whether the local files cover the range. Batches below the log start count while their segment exists. */
function hasRange({ segments, endOffset }: SegmentedLog, { from, to }: OffsetRange): boolean {
  const [first] = segments;
  return first !== undefined && from >= first.baseOffset && from < to && to <= endOffset;
}

/** Leaves out the corruption that `earlier` did not repair, because the later pass has found it again. */
function addRepairs(rows: readonly ScrubRow[], earlier: ScrubRow): void {
  const row = rows.find(({ name }) => name === earlier.name);
  if (row === undefined || row === earlier) return;
  const mismatches = Math.min(earlier.mismatches, earlier.repaired);
  row.mismatches += mismatches;
  row.found += earlier.repaired - mismatches;
  row.repaired += earlier.repaired;
}

function isLed({ group }: ScrubTarget): boolean {
  return group.role === 'leader';
}

function keyOf({ sizeBytes, checksum }: RangeDigest): string {
  return `${sizeBytes}:${checksum.toString(16)}`;
}

/** Reads batches below the log start. The peer may need them to repair a segment that also holds live records. */
async function deletedBatches(
  log: SegmentedLog,
  offset: number,
  maxBytes: number,
): Promise<readonly Uint8Array[] | undefined> {
  const segment = log.segments.find(({ baseOffset, nextOffset }) => baseOffset <= offset && offset < nextOffset);
  if (segment === undefined || segment.isDropped) return undefined;
  const read = await log.readFile(segment, offset, maxBytes, segment.writtenBytes);
  return read === undefined ? undefined : [read.bytes];
}
