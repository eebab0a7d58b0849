/** A broker's part in the backup. Each uploads the partitions that it leads, and one is also the backup leader. */

import type {
  BackupStatus,
  DeletedTopicsPage,
  PointFacts,
  RestorableTopic,
  TopicsOfPoint,
  VerifiedPoint,
  WantedPoint,
} from '../../../admin-api/backup.ts';
import { BACKUP } from '../../../admin-api/backup.ts';
import { CommandRefusal } from '../../../admin-api/command-refusal.ts';
import type { ServedCommand } from '../../../admin-api/serve.ts';
import { serve } from '../../../admin-api/serve.ts';
import { CountedStore } from '../../../std/counted-store.ts';
import type { Environment, TimerHandle } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { LongWork } from '../../../std/long-work.ts';
import { compareObjectKeys } from '../../../std/object-key.ts';
import type { ObjectStore } from '../../../std/object-store.ts';
import type { Pace } from '../../../std/pace.ts';
import { messageWithAdvice } from '../../../std/store-advice.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { nameOf, type PartitionId } from '../../bucket/backup-keys.ts';
import { OwnedStore } from '../../bucket/owned-store.ts';
import type { OwnerWatch } from '../../bucket/owner-watch.ts';
import { firstOffset, isConsistent, isIncomplete, type Point, sizeOfRecords } from '../../bucket/point.ts';
import { missingBytes } from './backfill-progress.ts';
import { BackupLeader } from './backup-leader.ts';
import type { BackupRequestKind, BackupRequests, CoverRequest, CoverResponse } from './backup-requests.ts';
import type { BackupCounters } from './backup-status.ts';
import type { ClusterSource } from './cluster-source.ts';
import type { DamagedObjectsOptions } from './damaged-objects.ts';
import { lastNotes, readDeletedTopic } from './deleted-topics.ts';
import type { ExtentRules } from './extent-rules.ts';
import { PartitionUploads, type PartitionUploadsOptions } from './partition-uploads.ts';
import type { RetentionRules } from './retained-points.ts';
import { type Flaw, verifyContent } from './verify-point.ts';

export interface BackupOptions extends Pick<DamagedObjectsOptions, 'rebuildList'> {
  readonly cluster: ClusterSource;
  readonly store: ObjectStore;
  readonly ownership: OwnerWatch;
  /** The prefix of all keys. It is empty or ends with a slash. */
  readonly prefix: string;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random' | 'budgets'>;
  readonly log: Log;
  /** backup.interval.ms */
  readonly intervalMs: number;
  readonly rules: ExtentRules;
  readonly retention: RetentionRules;
  readonly sweepMs: number;
  readonly pace: Pace;
  readonly find: PartitionUploadsOptions['find'];
}

/** Commands respond within this time; clients poll for longer operations. */
const ANSWER_MS = 5_000;
const POLL_MS = 100;
/** The longest that a topic deletion waits for the backup. */
const DELETION_WAIT_MS = 5_000;
const COVER_ATTEMPTS = 3;
const LAST_ROUND_SHARE = 0.3;
/** Per response. */
const TOPICS_MAX = 100;

export class Backup {
  readonly store: CountedStore;
  readonly #options: BackupOptions;
  readonly #folder: BackupFolder;
  readonly #leader: BackupLeader;
  readonly #uploads: PartitionUploads;
  readonly #startedAtMs: number;
  #waiting: TimerHandle | undefined;

  constructor(options: BackupOptions) {
    this.#options = options;
    const { cluster, prefix } = options;
    this.#startedAtMs = options.environment.clock.monotonicMs();
    this.store = new CountedStore(new OwnedStore(options.store, options.ownership));
    this.#folder = new BackupFolder(this.store, prefix, cluster.clusterId);
    this.#leader = new BackupLeader({ ...options, folder: this.#folder });
    this.#uploads = new PartitionUploads({ ...options, folder: this.#folder, brokerId: cluster.brokerId });
  }

  get counters(): BackupCounters {
    return this.#leader.counters;
  }

  start(): void {
    this.#leader.start();
  }

  stop(): void {
    this.#leader.stop();
    this.#waiting?.cancel();
  }

  /** Serves a backup request from another broker, or from this one. */
  async answer<Kind extends BackupRequestKind>(
    kind: Kind,
    question: BackupRequests[Kind]['question'],
  ): Promise<BackupRequests[Kind]['answer']> {
    if ('completeUntilMs' in question) this.#leader.heard(question.completeUntilMs);
    type Answers = {
      readonly [K in BackupRequestKind]: (q: BackupRequests[K]['question']) => Promise<BackupRequests[K]['answer']>;
    };
    const answers: Answers = {
      capture: (asked) => this.#uploads.capture(asked),
      upload: (asked) => this.#uploads.upload(asked),
      backfill: (asked) => this.#uploads.backfill(asked),
      cover: (asked) => this.#cover(asked),
    };
    try {
      return await answers[kind](question);
    } catch (error) {
      // Only the message reaches the backup leader, so it must include the advice.
      throw new Error(messageWithAdvice(error), { cause: error });
    }
  }

  /** Resolves to whether these topics are fully backed up. Waits for at most half of `timeoutMs`. */
  async beforeDeletion(topicIds: readonly string[], timeoutMs: number): Promise<boolean> {
    const { cluster, log } = this.#options;
    const backupLeader = cluster.backupLeader();
    const limitMs = Math.min(DELETION_WAIT_MS, timeoutMs / 2);
    const asked =
      backupLeader === undefined ? undefined : cluster.ask(backupLeader, 'cover', { topicIds, limitMs }, limitMs);
    const answer = await asked?.catch(() => undefined);
    if (answer?.isCovered === true) return true;
    const topics = topicIds.map((topicId) => cluster.topicOf(topicId));
    log.warn({ topics }, 'Deleting topics whose last records are not backed up, because the backup is behind');
    return false;
  }

  async #cover({ topicIds, limitMs }: CoverRequest): Promise<CoverResponse> {
    const { clock } = this.#options.environment;
    const endMs = clock.monotonicMs() + limitMs;
    // Leaves time for a last round that includes the old records uploaded until then.
    const backfillEndMs = endMs - LAST_ROUND_SHARE * limitMs;
    for (let attempt = 1; attempt <= COVER_ATTEMPTS; attempt++) {
      if (!this.#options.cluster.isBackupLeader() || this.#leader.isFailing) break;
      const wanted = this.#leader.requestRound({ isPoint: false });
      if (!(await this.#until(() => this.#leader.isDone(wanted), endMs))) break;
      const { state } = this.#leader;
      const isMeant = ({ topicId }: PartitionId): boolean => topicIds.includes(topicId);
      // A partition that was never reached has a gap and no row.
      const partitions = [...(state?.last.rows ?? []), ...(state?.gaps.values() ?? [])].filter(isMeant);
      if (state !== undefined && this.hasWhole(partitions)) return { isCovered: true };
      if (clock.monotonicMs() >= backfillEndMs) break;
      await Promise.race([
        this.#leader.backfillFirst(topicIds, backfillEndMs),
        this.#until(() => false, backfillEndMs),
      ]);
    }
    return { isCovered: false };
  }

  /** The maximum age of an acknowledged change that a restore would lose. Defined only on the backup leader. */
  recoveryPointAgeMs(): number | undefined {
    const { cluster } = this.#options;
    if (!cluster.isBackupLeader()) return undefined;
    const untilMs = this.#leader.completeUntilMs;
    return untilMs === undefined ? Number.POSITIVE_INFINITY : Math.max(0, cluster.nowMs() - untilMs);
  }

  /**
   * How long this broker has run without knowing of a point that has every partition, and Infinity if the backup is
   * failing too. Undefined once it knows of one.
   */
  get firstPointWaitMs(): number | undefined {
    if ((this.#leader.completeUntilMs ?? 0) > 0) return undefined;
    if (this.#leader.isFailing) return Number.POSITIVE_INFINITY;
    return this.#options.environment.clock.monotonicMs() - this.#startedAtMs;
  }

  /** Whether the newest point has all records of these partitions. Only the backup leader can tell. */
  hasWhole(partitions: readonly PartitionId[]): boolean {
    const { state } = this.#leader;
    const rows = new Map(state?.last.rows.map((row) => [nameOf(row), row]));
    return partitions.every((partition) => {
      const row = rows.get(nameOf(partition));
      return row !== undefined && !isIncomplete(row) && !state!.gaps.has(nameOf(partition));
    });
  }

  get isTakenOver(): boolean {
    return this.#options.ownership.successor !== undefined;
  }

  /** Counts partitions with records missing from the newest point. */
  uncoveredPartitions(): number {
    const { state } = this.#leader;
    return state === undefined ? 0 : state.gaps.size + state.last.rows.filter(isIncomplete).length;
  }

  /** The partitions whose older records are being uploaded, by broker. Only the backup leader knows them. */
  backfills(): ReadonlyMap<number, readonly LongWork[]> {
    return this.#leader.backfills();
  }

  /** The compacted partitions whose backup is being replaced, likewise. */
  refreshes(): ReadonlyMap<number, readonly LongWork[]> {
    return this.#leader.refreshes();
  }

  get damagedObjects(): number {
    return this.#leader.damagedObjects;
  }

  /** Whether the newest point is known to have missing or corrupt objects. */
  get isDamaged(): boolean {
    return this.#options.cluster.isBackupLeader() && this.#leader.isDamaged;
  }

  commands(): ServedCommand[] {
    const rules = { isHere: () => this.#options.cluster.isBackupLeader(), reportsAllErrors: true };
    return [
      serve(BACKUP.now, ({ broker, wanted }) => this.#now(broker, wanted), rules),
      serve(BACKUP.status, () => this.#status(), rules),
      serve(BACKUP.reopen, async () => ({ sinceMs: await this.#reopen() }), rules),
      serve(BACKUP.verify, ({ number, next }) => this.#verify(number, next), rules),
      serve(BACKUP.topics, async () => this.#topics(await this.#pointOf(undefined)), rules),
      serve(BACKUP.deletedTopics, ({ after }) => this.#deletedTopics(after), rules),
    ];
  }

  async #now(broker: number | undefined, wanted: number | undefined): Promise<WantedPoint> {
    const { refusal } = this.#options.ownership;
    if (refusal !== undefined) throw new CommandRefusal(refusal);
    const { brokerId } = this.#options.cluster;
    const number = broker === brokerId && wanted !== undefined ? wanted : this.#leader.requestRound({ isPoint: true });
    // A former backup leader does not know the newest point, so the client must retry at the new one.
    const isDone = (await this.#until(() => this.#leader.isDone(number))) && this.#leader.state !== undefined;
    return { broker: brokerId, wanted: number, isDone, ...this.#status() };
  }

  /** Idempotent, because the client retries if the response is lost. */
  async #reopen(): Promise<number | undefined> {
    const { cluster, ownership } = this.#options;
    const owner = await ownership.reopen(cluster.nowMs());
    if (owner !== undefined) await cluster.noteOwner(owner);
    return owner?.sinceMs;
  }

  async #until(
    isMet: () => boolean,
    endMs = this.#options.environment.clock.monotonicMs() + ANSWER_MS,
  ): Promise<boolean> {
    const { clock, timers } = this.#options.environment;
    while (!isMet() && clock.monotonicMs() < endMs) {
      await new Promise<void>((resolve) => {
        this.#waiting = timers.after(POLL_MS, resolve);
      });
    }
    return isMet();
  }

  #status(): BackupStatus {
    const { cluster } = this.#options;
    const { state, oldest } = this.#leader;
    const { successor, refusal } = this.#options.ownership;
    const problem = successor === undefined ? this.#leader.problem : { message: refusal!, sinceMs: successor.sinceMs };
    const named = <T extends { readonly topicId: string }>({ topicId, ...rest }: T) => ({
      topic: cluster.topicOf(topicId),
      ...rest,
    });
    const ageMs = this.recoveryPointAgeMs();
    return {
      address: this.#folder.addressOf('').replace(/\/$/, ''),
      recoveryPointAgeMs: ageMs === Number.POSITIVE_INFINITY ? undefined : ageMs,
      point: state === undefined || state.last.number === 0 ? undefined : describe(state.last),
      oldest: oldest && { number: oldest.number, startedMs: oldest.modifiedMs },
      behind: [...(state?.gaps.values() ?? [])].map(named),
      incomplete: state === undefined ? [] : incomplete(state.last, this.#options.find).map(named),
      lost: (state?.lost ?? []).map(named),
      uploading: state?.toBackfill.length,
      problem: problem && { message: problem.message, sinceMs: problem.sinceMs },
      takenOverBy: successor,
      takenOver: this.#leader.oldBackups.describe(),
    };
  }

  async #verify(number: number | undefined, next: number | undefined): Promise<VerifiedPoint> {
    const { clock } = this.#options.environment;
    const point = await this.#pointOf(number);
    const endMs = clock.monotonicMs() + ANSWER_MS;
    const isTime = (): boolean => clock.monotonicMs() < endMs;
    const part = next === undefined ? undefined : await verifyContent(this.#folder, point, next, isTime);
    if (part !== undefined) await this.#leader.corrupt.note(part.flaws, point);
    const flaws = part?.flaws ?? (await this.#leader.corrupt.verify(point, 'all'));
    if (number === undefined && part === undefined) this.#leader.forgetTieredDamage();
    this.#leader.replace(flaws);
    const named = ({ topicId, lists: _, hasCopy: __, ...flaw }: Flaw) => ({
      topic: this.#options.cluster.topicOf(topicId),
      ...flaw,
    });
    const lostCopies = flaws.filter(({ hasCopy }) => hasCopy).map(named);
    return {
      ...describe(point),
      ...(part && { readBytes: part.bytes, next: part.next }),
      flaws: flaws.filter(({ hasCopy }) => !hasCopy).map(named),
      ...(lostCopies.length > 0 && { lostCopies }),
    };
  }

  #topics({ number, startedMs, metadata, rows }: Point): TopicsOfPoint {
    const topics = new Map(
      [...this.#options.cluster.topicNamesIn(metadata)].map(([topicId, name]) => [
        topicId,
        { name, topicId, partitions: 0, bytes: 0 },
      ]),
    );
    for (const row of rows) {
      const topic = topics.get(row.topicId)!;
      topic.partitions++;
      topic.bytes += sizeOfRecords(row);
    }
    return { number, startedMs, topics: [...topics.values()].sort((a, b) => (a.name < b.name ? -1 : 1)) };
  }

  async #deletedTopics(after: string | undefined): Promise<DeletedTopicsPage> {
    const { cluster } = this.#options;
    // A recent deletion is recorded only by the next round.
    const wanted = after === undefined ? this.#leader.requestRound({ isPoint: false }) : 0;
    await this.#until(() => this.#leader.isDone(wanted));
    const topics: RestorableTopic[] = [];
    for await (const note of lastNotes(this.#folder)) {
      if (after !== undefined && compareObjectKeys(note.key, after) <= 0) continue;
      const topic = await readDeletedTopic(this.#folder, note);
      if (topic !== undefined) topics.push({ ...topic, isNameTaken: cluster.isNameTaken(topic.name) });
      if (topics.length === TOPICS_MAX) return { topics, next: note.key };
    }
    return { topics };
  }

  async #pointOf(number: number | undefined): Promise<Point> {
    const newest = this.#leader.state?.last;
    // A new backup leader loads the newest point only in its first round.
    const wanted = number ?? newest?.number ?? (await this.#folder.pointNumbers()).at(-1);
    if (wanted === undefined || wanted === 0) throw new Error('There is no recovery point yet');
    const point = wanted === newest?.number ? newest : await this.#folder.readPoint(wanted);
    if (point === undefined) throw new Error(`There is no recovery point ${wanted}`);
    return point;
  }
}

function describe(point: Point): PointFacts {
  const { number, startedMs, objects, rows } = point;
  const bytes = rows.reduce((sum, row) => sum + sizeOfRecords(row), 0);
  let count = objects.size;
  for (const { extents } of rows) for (const { list } of extents) count += list?.count ?? 0;
  return { number, startedMs, isEven: isConsistent(point), partitions: rows.length, objects: count, bytes };
}

/** Partitions whose first records are not uploaded yet. */
function incomplete(
  { rows }: Point,
  find: BackupOptions['find'],
): (PartitionId & { from: number; to: number; bytes: number })[] {
  return rows.filter(isIncomplete).map((row) => ({
    topicId: row.topicId,
    partition: row.partition,
    from: row.logStartOffset,
    to: firstOffset(row),
    bytes: missingBytes(row, find),
  }));
}
