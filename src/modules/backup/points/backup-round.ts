/**
 * One backup round: captures the cluster's state, has partition leaders upload what is new, and builds the next
 * recovery point.
 *
 * The order of capture makes the point consistent. Coordinators come first, because committed offsets refer to records.
 * The logs follow, each with everything acknowledged so far, so no committed offset is beyond the end of its log. The
 * metadata comes last. No transaction commits in between, so each is in all of its partitions or in none.
 *
 * The progress of share groups is part of the logs' states, but refers to dead letters and to the workers' output in
 * other logs. So if it may have changed, the logs are captured a second time, with the progress of the first.
 */

import type { Environment } from '../../../std/environment.ts';
import { toHex } from '../../../std/hex.ts';
import { sleep } from '../../../std/sleep.ts';
import { eraOf } from '../../../std/term-era.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { isTiered, nameOf, type PartitionId } from '../../bucket/backup-keys.ts';
import { type Extent, type Gap, type ObjectRange, objectsOf, type Point, type PointRow } from '../../bucket/point.ts';
import { extentsOf, needsAllTiered, newestTiered } from '../../bucket/tiered-extents.ts';
import { type CapturedLog, ROLLED_BACK, type UploadedPartition } from './backup-requests.ts';
import type { BrokerWaits } from './broker-waits.ts';
import { nextExtent, withBackfilled, withUploaded } from './choose-extent.ts';
import type { BackupPartition, ClusterSource, MetadataCapture } from './cluster-source.ts';
import type { ExtentRules } from './extent-rules.ts';
import { capturedCompaction, isUnmeasured, type RefreshRules, withRefresh } from './plan-refresh.ts';
import { RowLists } from './row-lists.ts';
import { uploadSchemas } from './upload-schemas.ts';

/** How long to keep retrying a partition that was reachable in the last round. */
const SEARCH_MS = 5_000;
const SEARCH_PAUSE_MS = 200;
/** The longest delay of transaction commits, in the first and in the second attempt. */
const HOLD_MS = 250;
const SECOND_HOLD_MS = 2_000;
const CAPTURE_TIMEOUT_MS = 10_000;
/** The most states that one round uploads again although they have not changed. */
const RENEWED_MAX = 100;
/** Stored in recovery points and compared as text. */
const WENT_BACK = 'It went back';

export interface RoundOptions {
  readonly cluster: ClusterSource;
  readonly folder: BackupFolder;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random'>;
  readonly rules: ExtentRules & RefreshRules;
  readonly uploadWaits: BrokerWaits;
  readonly last: Point;
  /** The last round's gaps, by {@link nameOf}. */
  readonly gaps: ReadonlyMap<string, Gap>;
  /** When the last round began, whether or not it created a point. */
  readonly completeUntilMs: number;
  /** Old records uploaded since the last point, by {@link nameOf}. */
  readonly backfilled: ReadonlyMap<string, BackfilledRecords>;
  readonly backfilledObjects: ReadonlyMap<string, number>;
  /** Missing or corrupt objects of the last point. */
  readonly damaged: ReadonlySet<string>;
  /** Objects whose states must be uploaded again. */
  readonly outdated: ReadonlySet<string>;
  /** The fingerprint of the last point's metadata, if known. */
  readonly fingerprint: number | undefined;
  /** Create a point even if nothing changed. */
  readonly isWanted: boolean;
}

export interface BackfilledRecords {
  readonly extents: readonly Extent[];
  /** Rows with a lower Raft index cannot use these extents. */
  readonly index: number;
  /** Set if they are from a refresh, which has reached this offset. */
  readonly refreshedTo?: number | undefined;
}

export interface RoundResult {
  readonly startedMs: number;
  readonly gaps: ReadonlyMap<string, Gap>;
  /** Partitions that have permanently lost their majority. They keep their rows from the last point. */
  readonly lost: readonly PartitionId[];
  readonly fingerprint: number;
  /** Topics that were deleted since the last point. */
  readonly deletedTopicIds: readonly string[];
  /** The last point has records that a recovery or a rollback has replaced, and this one does not. */
  readonly supersedesLast: boolean;
  readonly unreadableLists: readonly Extent[];
  /** Undefined if nothing changed. */
  readonly point: Point | undefined;
  /** One uploaded key for each broker that uploaded anything. */
  readonly samples: ReadonlyMap<number, string>;
}

interface Captured {
  readonly partition: BackupPartition;
  readonly broker: number;
  readonly log: CapturedLog | 'same';
}

export class BackupLeaderChangedError extends Error {
  override name = 'BackupLeaderChangedError';
}

export class BackupRound {
  readonly #options: RoundOptions;
  readonly #id: string;
  readonly #rows: Map<string, PointRow>;
  readonly #lists: RowLists;
  readonly #captured = new Map<string, Captured>();
  readonly #gaps = new Map<string, Gap>();
  readonly #lost = new Map<string, PartitionId>();
  readonly #objects: Map<string, number>;
  readonly #samples = new Map<number, string>();
  /** Partitions whose backup starts over. */
  readonly #begun = new Set<string>();
  #renewed = 0;

  constructor(options: RoundOptions) {
    this.#options = options;
    this.#id = toHex(options.environment.random.bytes(8));
    this.#rows = new Map(options.last.rows.map((row) => [nameOf(row), row]));
    this.#objects = new Map([...options.last.objects, ...options.backfilledObjects]);
    this.#lists = new RowLists({ ...options, number: options.last.number + 1, objects: this.#objects });
  }

  /** Rejects with a {@link BackupLeaderChangedError} if this broker is no longer the controller. */
  async run(): Promise<RoundResult> {
    const { cluster, last, fingerprint: previous, backfilled, isWanted } = this.#options;
    const startedMs = cluster.nowMs();
    for (const [name, row] of this.#rows) {
      if (this.#isDamaged(row.extents))
        this.#rows.set(name, { ...row, extents: await this.#lists.openDamaged(row.extents) });
    }
    const metadata = await this.#captureAll(HOLD_MS);
    const fingerprint = metadata.fingerprint();
    const existing = new Set(metadata.partitions.map(nameOf));
    const uploaded = await this.#upload(existing);
    for (const name of this.#gaps.keys()) if (!existing.has(name)) this.#gaps.delete(name);
    const topicIds = new Set(last.rows.map(({ topicId }) => topicId));
    const deletedTopicIds = [...topicIds].filter((topicId) => !metadata.hasTopic(topicId));
    const lost = Array.from(this.#lost.values(), ({ topicId, partition }) => ({ topicId, partition }));
    const supersedesLast = [...uploaded.keys()].some((name) => this.#hasOtherHistory(this.#captured.get(name)!));
    const result = {
      startedMs,
      lost,
      gaps: this.#gaps,
      fingerprint,
      samples: this.#samples,
      deletedTopicIds,
      supersedesLast,
      unreadableLists: this.#lists.unreadable,
    };
    const schemas = await uploadSchemas(this.#options, metadata.schemas);
    const updated = [...new Map([...this.#rows, ...uploaded])]
      .filter(([name]) => existing.has(name))
      .map(([, row]) => this.#withBackfilled(row));
    const current = updated.map((row) => withRefresh(row, startedMs, this.#options.rules));
    const rows = await this.#lists.shorten(current);
    const isRefreshSame = current.every((row, at) => row === updated[at]);
    const areRowsSame = uploaded.size === 0 && backfilled.size === 0 && isRefreshSame && !this.#lists.hasChanged;
    if (areRowsSame && fingerprint === previous && schemas === last.schemas && !isWanted) {
      return { ...result, point: undefined };
    }
    const objects = objectsOf(rows, this.#objects);
    if (schemas !== undefined) objects.set(schemas.key, schemas.sizeBytes);
    const point = {
      number: last.number + 1,
      clusterId: cluster.clusterId,
      featureLevel: metadata.featureLevel,
      startedMs,
      metadata: metadata.encode(),
      gaps: [...this.#gaps.values()],
      ...(schemas && { schemas }),
      objects,
      rows,
    };
    return { ...result, point };
  }

  async #captureAll(limitMs: number): Promise<MetadataCapture> {
    const coordinators = (await this.#metadata()).partitions.filter(({ isCoordinator }) => isCoordinator);
    let missed: readonly BackupPartition[] = [];
    let atLogs: MetadataCapture | undefined;
    const held = await this.#options.cluster.withoutCommits({ name: `${this.#id} ${limitMs}`, limitMs }, async () => {
      await this.#capture(coordinators.filter(({ decidesTransactions }) => decidesTransactions));
      await this.#capture(coordinators.filter(({ decidesTransactions }) => !decidesTransactions));
      // Read the metadata again: offsets may have been committed for a new topic.
      atLogs = await this.#metadata();
      await this.#capture(atLogs.partitions.filter(({ isCoordinator }) => !isCoordinator));
      if ([...this.#captured.values()].some(({ log }) => log !== 'same' && log.hasShares))
        missed = await this.#captureLogsAgain();
    });
    const metadata = await this.#metadata();
    const unsure = unsureCoordinators(metadata, coordinators, held);
    const included = includedSince(atLogs!, metadata);
    if (unsure.length + missed.length + included.length > 0 && this.#gaps.size === 0 && limitMs < SECOND_HOLD_MS) {
      this.#captured.clear();
      return this.#captureAll(SECOND_HOLD_MS);
    }
    for (const partition of missed) this.#leaveGap(partition, 'Its leader changed while the point was taken');
    for (const partition of included) this.#leaveGap(partition, 'Its backup was turned on while the point was taken');
    for (const partition of unsure.filter((each) => !this.#gaps.has(nameOf(each)))) {
      this.#leaveGap(partition, 'A transaction may have been committed while the point was taken');
    }
    return metadata;
  }

  async #metadata(): Promise<MetadataCapture> {
    const metadata = await this.#options.cluster.metadata();
    if (metadata === undefined) throw new BackupLeaderChangedError('This broker is no longer the controller');
    return metadata;
  }

  /** Retries until every partition has responded, for at most {@link SEARCH_MS}. */
  async #capture(partitions: readonly BackupPartition[]): Promise<void> {
    const { cluster, environment, gaps } = this.#options;
    const { clock, timers } = environment;
    const untilMs = clock.monotonicMs() + SEARCH_MS;
    let missing = partitions;
    for (;;) {
      const byLeader = new Map<number, BackupPartition[]>();
      for (const partition of missing) {
        const leader = cluster.leaderOf(partition);
        if (leader !== undefined) addTo(byLeader, leader, partition);
      }
      await Promise.all([...byLeader].map(([broker, led]) => this.#captureAt(broker, led)));
      missing = missing.filter((partition) => !this.#captured.has(nameOf(partition)));
      missing = missing.filter((partition) => !partition.isBeingRestored || this.#rows.has(nameOf(partition)));
      // A lost partition cannot change, so its last row stays valid and the round need not wait for it.
      const isLost = (partition: BackupPartition): boolean =>
        partition.isLostForGood === true && cluster.leaderOf(partition) === undefined;
      for (const partition of missing.filter(isLost)) this.#lost.set(nameOf(partition), partition);
      missing = missing.filter((partition) => !isLost(partition));
      const isWorthIt = missing.some((partition) => !gaps.has(nameOf(partition)));
      if (!isWorthIt || clock.monotonicMs() >= untilMs) break;
      await sleep(timers, SEARCH_PAUSE_MS);
    }
    for (const partition of missing) this.#leaveGap(partition, 'It has no leader that answers');
  }

  /** Returns the partitions whose first leader did not respond. They count as not captured. */
  async #captureLogsAgain(): Promise<BackupPartition[]> {
    const logs = [...this.#captured.values()].filter(({ partition }) => !partition.isCoordinator);
    const byBroker = new Map<number, BackupPartition[]>();
    for (const { broker, partition } of logs) addTo(byBroker, broker, partition);
    await Promise.all([...byBroker].map(([broker, led]) => this.#captureAt(broker, led, true)));
    return logs.map(({ partition }) => partition).filter((partition) => !this.#captured.has(nameOf(partition)));
  }

  async #captureAt(broker: number, partitions: readonly BackupPartition[], isSecond?: true): Promise<void> {
    const { cluster, last } = this.#options;
    const question = {
      round: this.#id,
      number: last.number + 1,
      completeUntilMs: completeUntil(this.#options),
      isSecond,
      partitions: partitions.map(({ topicId, partition }) => ({
        topicId,
        partition,
        knownIndex: this.#knownIndex({ topicId, partition }),
        knownTerm: this.#rows.get(nameOf({ topicId, partition }))?.term,
      })),
    };
    const answer = await cluster.ask(broker, 'capture', question, CAPTURE_TIMEOUT_MS).catch(() => undefined);
    partitions.forEach((partition, i) => {
      const log = answer?.[i];
      if (log === undefined || log === 'unknown') this.#captured.delete(nameOf(partition));
      else if (!isSecond || log !== 'same') this.#captured.set(nameOf(partition), { partition, broker, log });
    });
  }

  #knownIndex(partition: PartitionId): number {
    const first = this.#captured.get(nameOf(partition))?.log;
    if (typeof first === 'object') return first.index;
    const row = this.#rows.get(nameOf(partition));
    if (row === undefined || this.#isDamaged(row.extents) || needsAllTiered(row.extents)) return -1;
    const isDue = this.#options.outdated.has(row.state.key) || isUnmeasured(row);
    if (!isDue || this.#renewed === RENEWED_MAX) return row.index;
    this.#renewed++;
    return -1;
  }

  #isDamaged(extents: readonly Extent[]): boolean {
    const { damaged } = this.#options;
    return damaged.size > 0 && extents.some(({ key }) => damaged.has(key));
  }

  /** Returns the rows that changed. */
  async #upload(existing: ReadonlySet<string>): Promise<ReadonlyMap<string, PointRow>> {
    const byBroker = new Map<number, Captured[]>();
    for (const [name, captured] of this.#captured) {
      if (captured.log === 'same' || !existing.has(name)) continue;
      addTo(byBroker, captured.broker, captured);
    }
    const rows = await Promise.all([...byBroker].map(([broker, captures]) => this.#uploadAt(broker, captures)));
    return new Map(rows.flat().map((row) => [nameOf(row), row]));
  }

  async #uploadAt(broker: number, captures: readonly Captured[]): Promise<PointRow[]> {
    const { cluster } = this.#options;
    const partitions = captures.map((captured) => {
      const { topicId, partition } = captured.partition;
      const name = nameOf({ topicId, partition });
      const extents = this.#extentsBefore(captured);
      const known = {
        last: this.#isDamaged(extents.slice(-1)) ? undefined : extents.at(-1),
        newestTiered: needsAllTiered(extents) ? '' : newestTiered(extents),
      };
      // Do not merge extents while the partition's backup is behind.
      if (this.#options.gaps.has(name)) {
        return { topicId, partition, from: extents.at(-1)?.next, level: 0, ...known };
      }
      const { from, level } = nextExtent(extents, this.#options.rules);
      if (from !== undefined) {
        const isCompacted = captured.log !== 'same' && (captured.log.compacted?.to ?? 0) > from;
        const kept = isCompacted ? { kept: extents.filter(({ base }) => base >= from) } : {};
        return { topicId, partition, from, level, ...known, ...kept };
      }
      // If the last row was empty, all records arrived after its log end.
      const end = this.#begun.has(name) ? undefined : this.#rows.get(name)?.logEndOffset;
      return { topicId, partition, from: end, level, prefersWhole: this.#options.last.number > 0, ...known };
    });
    try {
      const answer = await this.#options.uploadWaits.send(broker, (timeoutMs) =>
        cluster.ask(broker, 'upload', { round: this.#id, partitions }, timeoutMs),
      );
      for (const [key, sizeBytes] of answer.objects) this.#objects.set(key, sizeBytes);
      const sample = answer.objects[0]?.[0];
      if (sample !== undefined) this.#samples.set(broker, sample);
      return captures.flatMap((captured, i) => this.#rowOf(captured, answer.partitions[i]!) ?? []);
    } catch (error) {
      for (const { partition } of captures) {
        this.#leaveGap(partition, `Broker ${broker} uploaded nothing: ${(error as Error).message}`);
      }
      return [];
    }
  }

  /** The partition's existing extents, or none if the log does not continue them. */
  #extentsBefore(captured: Captured): readonly Extent[] {
    const { partition, log } = captured;
    const row = this.#rows.get(nameOf(partition));
    if (row === undefined || log === 'same') return row?.extents ?? [];
    if (!this.#hasOtherHistory(captured) && this.#continues(row, log)) return row.extents;
    this.#begun.add(nameOf(partition));
    return [];
  }

  #hasOtherHistory({ partition, log }: Captured): boolean {
    const row = this.#rows.get(nameOf(partition));
    if (row === undefined || log === 'same') return false;
    return isRecoveredSince(row, log) || (!isBehind(row, log) && this.#isRolledBack(row, log));
  }

  #continues(row: PointRow, log: CapturedLog): boolean {
    const end = row.extents.at(-1)?.next;
    if (end === undefined) return true;
    // A list that has lost both of its copies is rebuilt by uploading the partition again.
    if (this.#lists.unreadable.some((list) => row.extents.includes(list))) return false;
    // A row has no holes, so it cannot keep the part of a long upload that begins after deleted records.
    if (end < log.logStartOffset && this.#options.gaps.has(nameOf(row))) return false;
    // Start over if compaction removed tombstones that the backup lacks, because their keys would reappear, or if a
    // corrupt extent had records that the log no longer has.
    return log.compacted === undefined || (end >= log.compacted.removeTo && !this.#isDamaged(row.extents));
  }

  /** All disks were restored from snapshots, so the log has different records at the row's offsets. */
  #isRolledBack(row: PointRow, log: CapturedLog): boolean {
    return (
      (log.knownTermEnd ?? log.logEndOffset) < row.logEndOffset || saysRolledBack(this.#options.gaps.get(nameOf(row)))
    );
  }

  #rowOf(captured: Captured, answer: UploadedPartition | string): PointRow | undefined {
    const { partition, log } = captured;
    const previous = this.#rows.get(nameOf(partition));
    if (typeof answer === 'string' || log === 'same') {
      this.#leaveGap(partition, `${answer}`);
      return undefined;
    }
    const { state, extents, tiered } = answer;
    if (state === undefined) return this.#rowWithMore(partition, previous, extents);
    if (previous !== undefined && isBehind(previous, log) && !isRecoveredSince(previous, log)) {
      this.#leaveGap(
        partition,
        `${WENT_BACK} from index ${previous.index} to ${log.index}, so the older state is kept`,
      );
      return undefined;
    }
    const uploaded = tiered === undefined ? extents : [...extentsOf(tiered), ...extents];
    const row = this.#row(partition, log, state, withUploaded(this.#extentsBefore(captured), uploaded));
    const before = this.#begun.has(nameOf(row)) ? undefined : previous?.compaction;
    return { ...row, compaction: capturedCompaction(before, log, this.#options.cluster.nowMs()) };
  }

  #row(
    { topicId, partition }: PartitionId,
    log: CapturedLog,
    state: ObjectRange,
    extents: readonly Extent[],
  ): PointRow {
    const { index, term, logEndOffset } = log;
    // No extent reaches the log end if all records were deleted before the upload, or in a coordinator's log.
    const isEmpty = log.logStartOffset === logEndOffset || extents.at(-1)?.next !== logEndOffset;
    const logStartOffset = isEmpty ? logEndOffset : log.logStartOffset;
    const kept = extents.filter(({ next }) => !isEmpty && next > logStartOffset);
    return { topicId, partition, index, term, logStartOffset, logEndOffset, state, extents: kept };
  }

  /** Adds extents but keeps the previous state, because the new state's records are not all uploaded yet. */
  #rowWithMore(
    partition: BackupPartition,
    previous: PointRow | undefined,
    extents: readonly Extent[],
  ): PointRow | undefined {
    const next = extents.at(-1)?.next;
    this.#leaveGap(partition, `There is much to upload: offset ${next} is reached`);
    if (
      previous === undefined ||
      this.#begun.has(nameOf(partition)) ||
      extents[0]?.base !== previous.extents.at(-1)?.next
    )
      return undefined;
    return { ...previous, extents: [...previous.extents, ...extents] };
  }

  #withBackfilled(row: PointRow): PointRow {
    const { extents: backfilled, index = 0, refreshedTo: from } = this.#options.backfilled.get(nameOf(row)) ?? {};
    if (row.index < index || this.#begun.has(nameOf(row))) return row;
    // Discard copies of records that have been tiered since.
    const isWanted =
      backfilled !== undefined && !row.extents.some(({ key, next }) => isTiered(key) && next > backfilled[0]!.base);
    const extents = isWanted && row.extents.length > 0 ? withBackfilled(row, backfilled) : undefined;
    if (!extents?.some(({ next }) => next === row.logEndOffset)) return row;
    const { compaction } = row;
    if (from === undefined) return { ...row, extents };
    return compaction?.refresh
      ? { ...row, extents, compaction: { ...compaction, refresh: { ...compaction.refresh, from } } }
      : row;
  }

  #leaveGap({ topicId, partition }: PartitionId, reason: string): void {
    const { gaps, completeUntilMs } = this.#options;
    const name = nameOf({ topicId, partition });
    const previous = gaps.get(name);
    const untilMs = previous?.completeUntilMs ?? completeUntilMs;
    this.#gaps.set(name, {
      topicId,
      partition,
      completeUntilMs: untilMs,
      reason: saysRolledBack(previous) ? previous!.reason : reason,
    });
  }
}

/** Everything acknowledged before this time is in the backup. */
export function completeUntil({ completeUntilMs, gaps }: Pick<RoundOptions, 'completeUntilMs' | 'gaps'>): number {
  return Math.min(completeUntilMs, ...[...gaps.values()].map((gap) => gap.completeUntilMs));
}

/** Transaction coordinators that may have committed during the capture; all of them if a coordinator is new. */
function unsureCoordinators(
  { partitions }: MetadataCapture,
  captured: readonly BackupPartition[],
  held: ReadonlySet<number>,
): BackupPartition[] {
  const areAllCaptured = partitions.filter(({ isCoordinator }) => isCoordinator).length === captured.length;
  return partitions.filter(
    ({ decidesTransactions, partition }) => decidesTransactions && !(areAllCaptured && held.has(partition)),
  );
}

/** The partitions of topics that were excluded from the backup `before`. Unlike new ones, they may have records. */
function includedSince(before: MetadataCapture, { partitions }: MetadataCapture): BackupPartition[] {
  const included = new Set(before.partitions.map(({ topicId }) => topicId));
  return partitions.filter(({ topicId }) => before.hasTopic(topicId) && !included.has(topicId));
}

function addTo<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** Gap reasons are stored in the point, so the next backup leader learns of the rollback too. */
function saysRolledBack(gap: Gap | undefined): boolean {
  return gap !== undefined && (gap.reason === ROLLED_BACK || gap.reason.startsWith(WENT_BACK));
}

function isBehind(row: PointRow, log: CapturedLog): boolean {
  return log.term < row.term || log.index < row.index;
}

/** After a recovery the log may have different records at the row's offsets, so the row cannot be continued. */
function isRecoveredSince(row: PointRow | undefined, log: CapturedLog): boolean {
  return row !== undefined && eraOf(log.term) > eraOf(row.term);
}
