/**
 * The backup leader, which runs on the controller. It starts a round at each interval. Between rounds it deletes
 * expired objects and has partition leaders backfill: upload records that predate the backup or are in old packs.
 *
 * The newest recovery point is its only durable state. Two concurrent backup leaders do no harm: only one can create
 * the next point, and the other continues from it.
 */
import { createObject } from '../../../std/create-object.ts';
import type { Environment, TimerHandle } from '../../../std/environment.ts';
import type { LongWork } from '../../../std/long-work.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { probeObjectStore } from '../../../std/probe-object-store.ts';
import { sleep } from '../../../std/sleep.ts';
import { messageWithAdvice } from '../../../std/store-advice.ts';
import { isTiered, nameOf, POINTS, pointKey, supersededKey } from '../../bucket/backup-keys.ts';
import type { OwnerWatch } from '../../bucket/owner-watch.ts';
import { TakenOverError } from '../../bucket/ownership.ts';
import { encodePoint, type Gap, isConsistent, isIncomplete, type Point } from '../../bucket/point.ts';
import { Backfill, type BackfillOptions, type BackfillState } from './backfill.ts';
import { BackupLeaderChangedError, BackupRound, completeUntil, type RoundResult } from './backup-round.ts';
import { type BackupCounters, newCounters } from './backup-status.ts';
import { BrokerWaits } from './broker-waits.ts';
import { nextBackfill, oldPacks } from './choose-extent.ts';
import type { ClusterSource } from './cluster-source.ts';
import { CorruptObjects } from './corrupt-objects.ts';
import { createPoint } from './create-point.ts';
import { DamagedObjects, type DamagedObjectsOptions } from './damaged-objects.ts';
import { noteDeletedTopics } from './deleted-topics.ts';
import type { ExtentRules } from './extent-rules.ts';
import { OldBackups } from './old-backups.ts';
import { type ListedPoint, type RetentionRules, staleMsOf } from './retained-points.ts';
import { sweepBackup } from './sweep-backup.ts';
import type { Flaw } from './verify-point.ts';

export interface BackupLeaderOptions extends DamagedObjectsOptions, Pick<BackfillOptions, 'find'> {
  readonly cluster: ClusterSource;
  readonly ownership: OwnerWatch;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random' | 'budgets'>;
  /** backup.interval.ms */
  readonly intervalMs: number;
  readonly rules: ExtentRules;
  readonly retention: RetentionRules;
  readonly sweepMs: number;
}

/** How often to check for work. */
const POLL_MS = 500;
/** An idle cluster still gets a recovery point this often, so that old ones can expire. */
const IDLE_MS = 3_600_000;
/** How long a round waits for a broker's uploads. */
const UPLOAD_WAIT = { minMs: 300_000, maxMs: 2_400_000 };
/** Backoff after a failed round. */
const PAUSE_MS = 2_000;
const REMINDER_MS = 600_000;
const FAILING_MS = 10_000;
const URGENT_PAUSE_MS = 10;

/** State that lasts while this broker is the backup leader. */
interface LeaderState extends BackfillState {
  completeUntilMs: number;
  gaps: ReadonlyMap<string, Gap>;
  lost?: RoundResult['lost'];
  fingerprint: number | undefined;
}

export class BackupLeader {
  readonly counters: BackupCounters = newCounters();
  readonly oldBackups: OldBackups;
  readonly corrupt: CorruptObjects;
  readonly #options: BackupLeaderOptions;
  #timer: TimerHandle | undefined;
  #state: LeaderState | undefined;
  /** `#state` has the newest point: no other broker created one since, and none of ours is in flight. */
  #hasNewestPoint = false;
  #isBusy = false;
  #isProbed = false;
  /** Sequence numbers of round requests: the latest, the latest served, and the latest that demands a new point. */
  #wanted = 0;
  #done = 0;
  #pointWanted = 0;
  /** The sweep or backfill that runs alongside the rounds. */
  #maintenance: Promise<void> | undefined;
  #interrupt: () => void = () => undefined;
  #nextRoundAtMs = Number.NEGATIVE_INFINITY;
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #failingSinceMs: number | undefined;
  #pointAtMs = Number.NEGATIVE_INFINITY;
  #sweptAtMs: number | undefined;
  #oldest: ListedPoint | undefined;
  /** See {@link oldPacks}. */
  #staleNumber = 0;
  readonly #damaged: DamagedObjects;
  readonly #backfill: Backfill;
  readonly #uploadWaits: BrokerWaits;
  #completeUntilMs: number | undefined;
  #problem: { readonly message: string; readonly sinceMs: number; saidAtMs: number } | undefined;

  constructor(options: BackupLeaderOptions) {
    this.#options = options;
    this.corrupt = new CorruptObjects(options);
    this.#damaged = new DamagedObjects(options);
    this.#backfill = new Backfill(options);
    this.#uploadWaits = new BrokerWaits(options.environment.clock, UPLOAD_WAIT);
    const { cluster, retention } = options;
    const { clusterId } = cluster;
    this.oldBackups = new OldBackups({
      clusterId,
      takenOver: () => cluster.takenOver(),
      retentionMs: retention.retentionMs,
    });
  }

  start(): void {
    const { timers } = this.#options.environment;
    this.#poll();
    this.#timer = timers.after(Math.min(POLL_MS, this.#options.intervalMs), () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Undefined unless this broker is the backup leader and has loaded the newest point. */
  get state(): Readonly<Pick<LeaderState, 'last' | 'completeUntilMs' | 'gaps' | 'lost' | 'toBackfill'>> | undefined {
    return this.#options.cluster.isBackupLeader() ? this.#state : undefined;
  }

  /** Everything acknowledged before this time is in the backup. Undefined if not known yet. */
  get completeUntilMs(): number | undefined {
    return this.#completeUntilMs;
  }

  /** Records the progress reported by the backup leader. */
  heard(completeUntilMs: number): void {
    this.#completeUntilMs = completeUntilMs;
  }

  /** Undefined before the first sweep. */
  get oldest(): ListedPoint | undefined {
    return this.#oldest;
  }

  /** The partitions whose older records are being uploaded, by the broker that leads them. */
  backfills(): ReadonlyMap<number, readonly LongWork[]> {
    const state = this.#options.cluster.isBackupLeader() ? this.#state : undefined;
    return state === undefined ? new Map() : this.#backfill.progress.work(state.last.rows, state.backfilled);
  }

  /** The compacted partitions whose backup is being replaced, likewise. */
  refreshes(): ReadonlyMap<number, readonly LongWork[]> {
    return this.#backfill.refreshes.work(this.state?.last.rows ?? []);
  }

  get damagedObjects(): number {
    return this.#damaged.keys.size;
  }

  get isDamaged(): boolean {
    return this.#damaged.keys.size > 0 || this.#damaged.hasListedTiered;
  }

  forgetTieredDamage(): void {
    this.#damaged.forgetTiered();
  }

  /** Marks objects as missing or corrupt. Their data is uploaded again if the newest point refers to them. */
  replace(flaws: readonly Pick<Flaw, 'key' | 'lists'>[]): void {
    const state = this.#options.cluster.isBackupLeader() ? this.#state : undefined;
    if (state !== undefined && this.#damaged.add(flaws, state.last)) Object.assign(state, this.#workIn(state.last));
  }

  /** Why the backup is failing or incomplete, and since when. */
  get problem(): { readonly message: string; readonly sinceMs: number } | undefined {
    return this.#problem;
  }

  /**
   * Requests a round that covers everything acknowledged so far, and returns a ticket for {@link isDone}. With
   * `isPoint`, the round creates a recovery point even if nothing changed.
   */
  requestRound({ isPoint }: { readonly isPoint: boolean }): number {
    this.#wanted++;
    if (isPoint) this.#pointWanted = this.#wanted;
    this.#interrupt();
    this.#poll();
    return this.#wanted;
  }

  /** Uploads the old records of these topics ahead of all others, until done or until `untilMs`. */
  async backfillFirst(topicIds: readonly string[], untilMs: number): Promise<void> {
    const isUrgent = (name: string): boolean => topicIds.some((topicId) => name.startsWith(topicId));
    const { clock, timers } = this.#options.environment;
    await this.#maintenance;
    while (this.#state?.toBackfill.some(isUrgent) === true && clock.monotonicMs() < untilMs) {
      // A backfill that started meanwhile may be working on other topics.
      this.#maintenance ??= this.#backfillOnce(this.#state, this.#state.toBackfill.filter(isUrgent)).finally(() => {
        this.#maintenance = undefined;
      });
      await this.#maintenance;
      // Avoids a busy loop while a partition has no leader.
      await sleep(timers, URGENT_PAUSE_MS);
    }
  }

  /** The backup has been failing for so long that callers should not wait for it. */
  get isFailing(): boolean {
    const { environment, ownership } = this.#options;
    if (ownership.successor !== undefined) return true;
    return this.#failingSinceMs !== undefined && environment.clock.monotonicMs() - this.#failingSinceMs > FAILING_MS;
  }

  isDone(wanted: number): boolean {
    return this.#done >= wanted;
  }

  #poll(): void {
    if (this.#isBusy) return;
    if (!this.#options.cluster.isBackupLeader()) {
      this.#state = undefined;
      this.#backfill.progress.keepOnly([]);
      this.#backfill.refreshes.follow([]);
      this.#hasNewestPoint = false;
      this.#problem = undefined;
      this.#failingSinceMs = undefined;
      return;
    }
    this.#isBusy = true;
    this.#work().then(
      () => {
        this.#isBusy = false;
        // A round may have been requested during the last one.
        if (this.#isRoundWanted()) this.#poll();
      },
      (error: unknown) => {
        this.#failed(error);
        this.#isBusy = false;
      },
    );
  }

  #isRoundWanted(): boolean {
    const nowMs = this.#options.environment.clock.monotonicMs();
    return this.#wanted > this.#done && nowMs >= this.#failedAtMs + PAUSE_MS;
  }

  async #work(): Promise<void> {
    const { environment, intervalMs } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    if (this.#isRoundWanted() || nowMs >= this.#nextRoundAtMs) {
      this.#nextRoundAtMs = nowMs + intervalMs;
      await this.#checkOwner();
      if (!this.#hasNewestPoint) this.#state = await this.#find();
      this.#hasNewestPoint = true;
      await this.#round(this.#state!);
    }
    // Maintenance must also start when rounds run back to back.
    if (this.#state === undefined || !this.#hasNewestPoint) return;
    this.#maintenance ??= this.#tidyUp(this.#state)
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#maintenance = undefined;
      });
    // A requested round must not wait for maintenance, which can take minutes.
    const asked = new Promise<void>((resolve) => {
      this.#interrupt = resolve;
    });
    await Promise.race([this.#maintenance, asked]);
  }

  /** Rejects if another cluster took over. */
  async #checkOwner(): Promise<void> {
    const { ownership, cluster } = this.#options;
    const owner = await ownership.look();
    if (owner !== undefined) await cluster.noteOwner(owner);
    const { successor, refusal } = ownership;
    if (successor !== undefined) throw new TakenOverError(successor, refusal!);
  }

  async #tidyUp(state: LeaderState): Promise<void> {
    const { environment, sweepMs } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    if (this.#sweptAtMs !== undefined && nowMs < this.#sweptAtMs + sweepMs)
      return this.#backfillOnce(state, [...state.toBackfill, ...state.toRefresh]);
    this.#sweptAtMs = nowMs;
    await this.#sweep();
    await this.#sweepOldBackups(state);
    this.replace(await this.corrupt.verify(state.last, 'own'));
    // A sweep that outlasts its interval must leave time for the backfill.
    this.#sweptAtMs = environment.clock.monotonicMs();
  }

  /** Loads the newest point, or an empty one if this cluster has created none since it became the owner. */
  async #find(): Promise<LeaderState> {
    const { folder, environment, ownership } = this.#options;
    if (!this.#isProbed) await probeObjectStore(folder.store, { prefix: folder.keyOf(''), random: environment.random });
    this.#isProbed = true;
    const newest = (await folder.pointNumbers()).at(-1) ?? (await this.#begin());
    if (newest < ownership.firstPoint) {
      const known = { gaps: new Map(), completeUntilMs: 0, fingerprint: undefined };
      return this.#stateAt(await this.#emptyPoint(ownership.firstPoint - 1), known);
    }
    const last = await folder.readPoint(newest);
    if (last === undefined) throw new Error(`${folder.addressOf(pointKey(newest))} is missing`);
    const gaps = new Map(last.gaps.map((gap) => [nameOf(gap), gap]));
    const known = { gaps, completeUntilMs: last.startedMs, fingerprint: undefined };
    this.#completeUntilMs ??= completeUntil(known);
    return this.#stateAt(last, known);
  }

  async #begin(): Promise<number> {
    const { folder, environment } = this.#options;
    const point = await this.#emptyPoint(0);
    const outcome = await createObject({ ...environment, store: folder.store }, folder.keyOf(pointKey(0)), [
      encodePoint(point),
    ]);
    if (outcome === 'exists' && (await folder.pointNumbers()).length === 0) {
      // Starting over would create points that do not follow from the existing ones.
      throw new Error(`${folder.addressOf('')} has a backup, but the object store lists none of its recovery points`);
    }
    return 0;
  }

  async #emptyPoint(number: number): Promise<Point> {
    const { cluster } = this.#options;
    const metadata = await cluster.metadata();
    if (metadata === undefined) throw new BackupLeaderChangedError('This broker is no longer the controller');
    return {
      number,
      clusterId: cluster.clusterId,
      featureLevel: metadata.featureLevel,
      startedMs: 0,
      metadata: metadata.encode(),
      gaps: [],
      objects: new Map(),
      rows: [],
    };
  }

  async #round(state: LeaderState): Promise<void> {
    const { cluster, folder, environment, rules, retention } = this.#options;
    const { clock } = environment;
    const wanted = this.#wanted;
    const beganAtMs = clock.monotonicMs();
    const isWanted = this.#pointWanted > this.#done || beganAtMs >= this.#pointAtMs + IDLE_MS;
    // Records that are backfilled from now on belong to the next round.
    const backfilled = new Map(state.backfilled);
    const backfilledObjects = new Map(state.backfilledObjects);
    const options = {
      cluster,
      folder,
      environment,
      rules: { ...rules, staleMs: staleMsOf(retention) },
      ...state,
      backfilled,
      backfilledObjects,
      isWanted,
      damaged: this.#damaged.keys,
      outdated: this.#outdated(state.last),
      uploadWaits: this.#uploadWaits,
    };
    const result = await new BackupRound(options).run();
    if (result.point !== undefined) {
      await this.#checkSamples(result);
      await this.#noteDeleted(state.last, result.deletedTopicIds);
      if (result.supersedesLast) await this.#noteSuperseded(state.last);
      const isCreated = await createPoint(folder, result.point, { environment, recentMs: retention.recentMs });
      if (!isCreated)
        throw new BackupLeaderChangedError(`Another broker created recovery point ${result.point.number}`);
      this.#pointAtMs = clock.monotonicMs();
      this.counters[isConsistent(result.point) ? 'evenPoints' : 'unevenPoints']++;
    }
    const { startedMs: completeUntilMs, gaps, fingerprint, point = state.last } = result;
    this.#damaged.forgetReplaced(options.damaged, point);
    this.#damaged.add(
      result.unreadableLists.map((list) => ({ key: list.key, lists: [list] })),
      point,
    );
    const known = { completeUntilMs, gaps, lost: result.lost, fingerprint };
    if (result.point === undefined) Object.assign(state, known, this.#workIn(state.last));
    else this.#state = this.#stateAt(result.point, known);
    this.#completeUntilMs = completeUntil(known);
    this.counters.roundSeconds.observe((clock.monotonicMs() - beganAtMs) / 1000);
    this.#done = wanted;
    this.#failingSinceMs = undefined;
    const [gap] = gaps.values();
    if (gap === undefined) this.#succeeded();
    else this.#reportProblem(`The backup of ${gaps.size} partitions is behind. First reason: ${gap.reason}`);
  }

  #stateAt(last: Point, known: Pick<LeaderState, 'completeUntilMs' | 'gaps' | 'lost' | 'fingerprint'>): LeaderState {
    this.#backfill.progress.keepOnly(last.rows);
    this.#backfill.refreshes.follow(last.rows);
    return { ...known, last, ...this.#workIn(last), backfilled: new Map(), backfilledObjects: new Map() };
  }

  /** Objects whose records and states must be uploaded again. */
  #outdated(point: Point): ReadonlySet<string> {
    const damaged = [...this.#damaged.keys].filter((key) => !isTiered(key));
    return new Set([...oldPacks(point, this.#options.rules, this.#staleNumber), ...damaged]);
  }

  #workIn(point: Point): Pick<BackfillState, 'toBackfill' | 'toRefresh'> {
    const old = this.#outdated(point);
    return {
      toBackfill: point.rows.filter((row) => nextBackfill(row, old) !== undefined).map(nameOf),
      toRefresh: point.rows.filter(({ compaction }) => compaction?.refresh).map(nameOf),
    };
  }

  /** Prevents a point that refers to uploads in another location, or in a folder that is not shared. */
  async #checkSamples({ samples, point }: RoundResult): Promise<void> {
    const { folder } = this.#options;
    for (const [broker, key] of samples) {
      const sizeBytes = await folder.store.sizeOf(folder.keyOf(key));
      if (sizeBytes !== undefined && sizeBytes === (point!.objects.get(key) ?? sizeBytes)) continue;
      throw new Error(
        `The uploads of broker ${broker} are not in ${folder.addressOf('')}: all brokers need the same remote.storage.url, and a folder must be shared`,
      );
    }
  }

  /** Records `last` as the last point that has these topics. */
  async #noteDeleted(last: Point, topicIds: readonly string[]): Promise<void> {
    if (topicIds.length === 0) return;
    const { folder, environment, cluster } = this.#options;
    const names = cluster.topicNamesIn(last.metadata);
    const topics = new Map(topicIds.map((topicId) => [topicId, names.get(topicId)!]));
    await noteDeletedTopics(folder, environment, last, topics);
  }

  /** Makes the sweep keep this point for all of `backup.keep.deleted.ms`. */
  async #noteSuperseded({ number }: Point): Promise<void> {
    const { folder, environment } = this.#options;
    const key = folder.keyOf(supersededKey(number));
    await createObject({ ...environment, store: folder.store }, key, [Buffer.from(`${number}\n`)]);
  }

  async #backfillOnce(state: LeaderState, names: readonly string[]): Promise<void> {
    if (names.length > 0) await this.#backfill.step(state, names, this.#outdated(state.last));
  }

  async #sweep(): Promise<void> {
    const { folder, retention } = this.#options;
    try {
      const { oldest, objects, staleNumber } = await sweepBackup(folder, retention);
      this.#staleNumber = staleNumber;
      this.#oldest = oldest;
      this.counters.removedObjects += objects;
    } catch (error) {
      this.counters.refusedRemovals++;
      // Operators may withhold the delete permission to protect the backup from a compromised broker.
      const isMeant = error instanceof ObjectStoreError && error.kind === 'denied';
      if (!isMeant) throw error;
    }
  }

  /** Uses the object store's timestamp of the newest point as the current time. */
  async #sweepOldBackups({ last, gaps, lost = [] }: LeaderState): Promise<void> {
    const { folder, cluster } = this.#options;
    if (cluster.takenOver().length === 0) return;
    const isWhole = last.number > 0 && gaps.size + lost.length === 0 && !last.rows.some(isIncomplete);
    let nowMs: number | undefined;
    if (isWhole) for await (const point of folder.list(POINTS, pointKey(last.number - 1))) nowMs = point.modifiedMs;
    await this.oldBackups.sweep(nowMs);
  }

  #failed(error: unknown): void {
    // Reload the points next time: another broker may have created one, or our own request may have succeeded.
    this.#hasNewestPoint = false;
    if (error instanceof BackupLeaderChangedError) return;
    this.#failedAtMs = this.#options.environment.clock.monotonicMs();
    this.#failingSinceMs ??= this.#failedAtMs;
    // OwnerWatch has already logged it.
    if (error instanceof TakenOverError) return;
    this.counters.failures++;
    this.#reportProblem(messageWithAdvice(error));
  }

  #reportProblem(message: string): void {
    const { environment, cluster, log } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const known = this.#problem;
    const isSaid = known && isSame(known.message, message) && nowMs < known.saidAtMs + REMINDER_MS;
    this.#problem = { message, sinceMs: known?.sinceMs ?? cluster.nowMs(), saidAtMs: isSaid ? known.saidAtMs : nowMs };
    if (isSaid) return;
    log.warn({ error: message }, 'The backup is incomplete');
  }

  #succeeded(): void {
    if (this.#problem !== undefined) this.#options.log.info({}, 'The backup is complete again');
    this.#problem = undefined;
  }
}

/** Ignores numbers and object names, which change with each attempt. */
function isSame(message: string, other: string): boolean {
  const [some, others] = [message, other].map((text) => text.replace(/[\w-]*\d[\w-]*/g, ''));
  return some === others;
}
