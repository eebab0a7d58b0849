/**
 * Keeps the backup of a cluster: the broker that leads the metadata does. In intervals it makes a round; between two of them it lets
 * leaders upload what was there before the backup began, and removes what is over.
 *
 * The newest point is all that a keeper has to know. Two brokers that both think they are it do no harm: only one creates the next
 * point, and the other goes on from that.
 */
import { createObject } from '../../../std/create-object.ts';
import type { Environment, TimerHandle } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { probeObjectStore } from '../../../std/probe-object-store.ts';
import { sleep } from '../../../std/sleep.ts';
import { messageWithAdvice } from '../../../std/store-advice.ts';
import type { BackupFolder } from './backup-folder.ts';
import { isTiered, nameOf, POINTS, pointKey, supersededKey } from './backup-keys.ts';
import {
  BackupRound,
  completeUntil,
  KeeperChangedError,
  type RoundResult,
  type SettledRecords,
} from './backup-round.ts';
import { type BackupCounters, newCounters } from './backup-status.ts';
import { oldPacks, unsettled, withSettled } from './choose-extent.ts';
import type { ClusterSource } from './cluster-source.ts';
import { createPoint } from './create-point.ts';
import { noteDeletedTopics } from './deleted-topics.ts';
import type { ExtentRules } from './extent-rules.ts';
import { OldBackups } from './old-backups.ts';
import type { OwnerWatch } from './owner-watch.ts';
import { TakenOverError } from './ownership.ts';
import { type Extent, encodePoint, type Gap, isConsistent, isIncomplete, type Point, type PointRow } from './point.ts';
import type { ListedPoint, RetentionRules } from './retained-points.ts';
import { sweepBackup } from './sweep-backup.ts';
import { missingObjects } from './verify-point.ts';

export interface BackupKeeperOptions {
  readonly cluster: ClusterSource;
  readonly folder: BackupFolder;
  readonly ownership: OwnerWatch;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random'>;
  readonly log: Log;
  /** backup.interval.ms */
  readonly intervalMs: number;
  readonly rules: ExtentRules;
  readonly retention: RetentionRules;
  readonly sweepMs: number;
}

/** Between looks at what there is to do. */
const LOOK_MS = 500;
/** Without a change there is a point after so long, so that what old ones name may go. */
const IDLE_MS = 3_600_000;
const SETTLE_TIMEOUT_MS = 120_000;
/** After a round that failed. */
const PAUSE_MS = 2_000;
const REMINDER_MS = 600_000;
const FAILING_MS = 10_000;
const URGENT_PAUSE_MS = 10;

/** What a keeper knows as long as it is one. */
interface Kept {
  last: Point;
  completeUntilMs: number;
  gaps: ReadonlyMap<string, Gap>;
  lost?: RoundResult['lost'];
  fingerprint: number | undefined;
  /** Names of partitions of which something is to be settled. */
  unsettled: string[];
  settled: Map<string, SettledRecords>;
  settledObjects: Map<string, number>;
}

export class BackupKeeper {
  readonly counters: BackupCounters = newCounters();
  readonly oldBackups: OldBackups;
  readonly #options: BackupKeeperOptions;
  #timer: TimerHandle | undefined;
  #kept: Kept | undefined;
  /** Nobody else made a point since, and none of ours is on its way. */
  #isSure = false;
  #isBusy = false;
  #isProbed = false;
  /** Rounds that were asked for, and the last one that ended after all others. */
  #wanted = 0;
  #done = 0;
  #pointWanted = 0;
  /** What goes on beside rounds. */
  #aside: Promise<void> | undefined;
  #interrupt: () => void = () => undefined;
  #nextRoundAtMs = Number.NEGATIVE_INFINITY;
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #failingSinceMs: number | undefined;
  #pointAtMs = Number.NEGATIVE_INFINITY;
  #sweptAtMs: number | undefined;
  #oldest: ListedPoint | undefined;
  /** Objects that the newest point names, and that are missing or not as they were. */
  #damaged: ReadonlySet<string> = new Set();
  #completeUntilMs: number | undefined;
  #problem: { readonly message: string; readonly sinceMs: number; saidAtMs: number } | undefined;

  constructor(options: BackupKeeperOptions) {
    this.#options = options;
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
    this.#look();
    this.#timer = timers.after(Math.min(LOOK_MS, this.#options.intervalMs), () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** The newest point, and what is known beyond it; undefined unless this broker keeps the backup and has found its points. */
  get kept(): Readonly<Pick<Kept, 'last' | 'completeUntilMs' | 'gaps' | 'lost' | 'unsettled'>> | undefined {
    return this.#options.cluster.isKeeper() ? this.#kept : undefined;
  }

  /** Everything that was acknowledged before is in the backup; undefined if this broker never heard how far it is. */
  get completeUntilMs(): number | undefined {
    return this.#completeUntilMs;
  }

  /** From the broker that keeps the backup. */
  heard(completeUntilMs: number): void {
    this.#completeUntilMs = completeUntilMs;
  }

  /** Once it was looked for. */
  get oldest(): ListedPoint | undefined {
    return this.#oldest;
  }

  get damagedObjects(): number {
    return this.#damaged.size;
  }

  /** Something is wrong with these objects: what they had is uploaded again, as far as the newest point names them. */
  replace(keys: Iterable<string>): void {
    const { cluster, folder, log } = this.#options;
    const kept = cluster.isKeeper() ? this.#kept : undefined;
    if (kept === undefined) return;
    const found = [...keys].filter((key) => kept.last.objects.has(key) && !this.#damaged.has(key));
    if (found.length === 0) return;
    this.#damaged = new Set([...this.#damaged, ...found]);
    log.warn(
      { objects: found.length, one: folder.addressOf(found[0]!) },
      'Objects of the backup are missing or damaged. Brokers upload again what they have of them; look who changes the bucket, and for older points: flotilla backup verify --point',
    );
    kept.unsettled = this.#unsettledIn(kept.last);
  }

  /** Why there is no backup now, and since when. */
  get problem(): { readonly message: string; readonly sinceMs: number } | undefined {
    return this.#problem;
  }

  /**
   * Asks for a round, so that everything that was acknowledged until now is in the newest point. `isPoint`: a new one is made even if
   * nothing changed. Gives what {@link isDone} wants.
   */
  want({ isPoint }: { readonly isPoint: boolean }): number {
    this.#wanted++;
    if (isPoint) this.#pointWanted = this.#wanted;
    this.#interrupt();
    this.#look();
    return this.#wanted;
  }

  /** Their old records are uploaded before those of others, without a pause; until they are there, or for so long. */
  async settleFirst(topicIds: readonly string[], untilMs: number): Promise<void> {
    const isUrgent = (name: string): boolean => topicIds.some((topicId) => name.startsWith(topicId));
    const { clock, timers } = this.#options.environment;
    await this.#aside;
    while (this.#kept?.unsettled.some(isUrgent) === true && clock.monotonicMs() < untilMs) {
      // Whoever settles meanwhile has begun with others.
      this.#aside ??= this.#settle(this.#kept, isUrgent).finally(() => {
        this.#aside = undefined;
      });
      await this.#aside;
      // There may be no leader to ask.
      await sleep(timers, URGENT_PAUSE_MS);
    }
  }

  /** For so long that nobody should wait for it. */
  get isFailing(): boolean {
    const { environment, ownership } = this.#options;
    if (ownership.successor !== undefined) return true;
    return this.#failingSinceMs !== undefined && environment.clock.monotonicMs() - this.#failingSinceMs > FAILING_MS;
  }

  isDone(wanted: number): boolean {
    return this.#done >= wanted;
  }

  #look(): void {
    if (this.#isBusy) return;
    if (!this.#options.cluster.isKeeper()) {
      this.#kept = undefined;
      this.#isSure = false;
      this.#problem = undefined;
      this.#failingSinceMs = undefined;
      return;
    }
    this.#isBusy = true;
    this.#work().then(
      () => {
        this.#isBusy = false;
        // Somebody asked while the last round was under way.
        if (this.#isRoundWanted()) this.#look();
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
      if (!this.#isSure) this.#kept = await this.#find();
      this.#isSure = true;
      await this.#round(this.#kept!);
    }
    // Also where one round follows the other.
    if (this.#kept === undefined || !this.#isSure) return;
    this.#aside ??= this.#tidyUp(this.#kept)
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#aside = undefined;
      });
    // Whoever asks for a round does not wait for what may take minutes.
    const asked = new Promise<void>((resolve) => {
      this.#interrupt = resolve;
    });
    await Promise.race([this.#aside, asked]);
  }

  /** Rejects if another cluster took over. */
  async #checkOwner(): Promise<void> {
    const { ownership, cluster } = this.#options;
    const owner = await ownership.look();
    if (owner !== undefined) await cluster.noteOwner(owner);
    const { successor, refusal } = ownership;
    if (successor !== undefined) throw new TakenOverError(successor, refusal!);
  }

  async #tidyUp(kept: Kept): Promise<void> {
    const { environment, sweepMs } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    if (this.#sweptAtMs !== undefined && nowMs < this.#sweptAtMs + sweepMs) return this.#settle(kept);
    this.#sweptAtMs = nowMs;
    await this.#sweep();
    await this.#sweepOldBackups(kept);
    this.replace((await missingObjects(this.#options.folder, kept.last)).keys());
  }

  /** The newest point there is; an empty one if this cluster made none since it has the backup. */
  async #find(): Promise<Kept> {
    const { folder, environment, ownership } = this.#options;
    if (!this.#isProbed) await probeObjectStore(folder.store, { prefix: folder.keyOf(''), random: environment.random });
    this.#isProbed = true;
    const newest = (await folder.pointNumbers()).at(-1) ?? (await this.#begin());
    if (newest < ownership.firstPoint) {
      const known = { gaps: new Map(), completeUntilMs: 0, fingerprint: undefined };
      return this.#keep(await this.#emptyPoint(ownership.firstPoint - 1), known);
    }
    const last = await folder.readPoint(newest);
    if (last === undefined) throw new Error(`${folder.addressOf(pointKey(newest))} is gone`);
    const gaps = new Map(last.gaps.map((gap) => [nameOf(gap), gap]));
    const known = { gaps, completeUntilMs: last.startedMs, fingerprint: undefined };
    this.#completeUntilMs ??= completeUntil(known);
    return this.#keep(last, known);
  }

  async #begin(): Promise<number> {
    const { folder, environment } = this.#options;
    const point = await this.#emptyPoint(0);
    const outcome = await createObject({ ...environment, store: folder.store }, folder.keyOf(pointKey(0)), [
      encodePoint(point),
    ]);
    if (outcome === 'exists' && (await folder.pointNumbers()).length === 0) {
      // To begin again would leave the points of before without a successor.
      throw new Error(`${folder.addressOf('')} has a backup, but lists none of its points`);
    }
    return 0;
  }

  async #emptyPoint(number: number): Promise<Point> {
    const { cluster } = this.#options;
    const metadata = await cluster.metadata();
    if (metadata === undefined) throw new KeeperChangedError('Another broker leads the metadata of the cluster');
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

  async #round(kept: Kept): Promise<void> {
    const { cluster, folder, environment, rules, retention, log } = this.#options;
    const { clock } = environment;
    const wanted = this.#wanted;
    const beganAtMs = clock.monotonicMs();
    const isWanted = this.#pointWanted > this.#done || beganAtMs >= this.#pointAtMs + IDLE_MS;
    // What is settled from here on is for the next one.
    const settled = new Map(kept.settled);
    const settledObjects = new Map(kept.settledObjects);
    const options = { cluster, environment, rules, ...kept, settled, settledObjects, isWanted, damaged: this.#damaged };
    const result = await new BackupRound(options).run();
    if (result.point !== undefined) {
      await this.#checkSamples(result);
      await this.#noteDeleted(kept.last, result.deletedTopicIds);
      if (result.supersedesLast) await this.#noteSuperseded(kept.last);
      const isCreated = await createPoint(folder, result.point, { environment, recentMs: retention.recentMs });
      if (!isCreated) throw new KeeperChangedError(`Another broker made point ${result.point.number}`);
      this.#pointAtMs = clock.monotonicMs();
      this.counters[isConsistent(result.point) ? 'evenPoints' : 'unevenPoints']++;
    }
    const { startedMs: completeUntilMs, gaps, fingerprint, point = kept.last } = result;
    if (this.#damaged.size > 0) {
      this.#damaged = new Set([...this.#damaged].filter((key) => point.objects.has(key)));
      if (this.#damaged.size === 0) log.info({}, 'The newest point of the backup names no damaged objects any more');
    }
    const known = { completeUntilMs, gaps, lost: result.lost, fingerprint };
    if (result.point === undefined) Object.assign(kept, known, { unsettled: this.#unsettledIn(kept.last) });
    else this.#kept = this.#keep(result.point, known);
    this.#completeUntilMs = completeUntil(known);
    this.counters.roundSeconds.observe((clock.monotonicMs() - beganAtMs) / 1000);
    this.#done = wanted;
    this.#failingSinceMs = undefined;
    const [gap] = gaps.values();
    if (gap === undefined) this.#wentWell();
    else this.#say(`${gaps.size} partitions are behind, one of them because: ${gap.reason}`);
  }

  #keep(last: Point, known: Pick<Kept, 'completeUntilMs' | 'gaps' | 'lost' | 'fingerprint'>): Kept {
    const unsettled = this.#unsettledIn(last);
    return { ...known, last, unsettled, settled: new Map(), settledObjects: new Map() };
  }

  /** Objects whose records are to be in others. */
  #outdated(point: Point): ReadonlySet<string> {
    const damaged = [...this.#damaged].filter((key) => !isTiered(key));
    return new Set([...oldPacks(point, this.#options.rules), ...damaged]);
  }

  #unsettledIn(point: Point): string[] {
    const old = this.#outdated(point);
    return point.rows.filter((row) => unsettled(row, old) !== undefined).map(nameOf);
  }

  /** Brokers whose properties name another place, or a folder of their own, must not make a point that only half exists. */
  async #checkSamples({ samples, point }: RoundResult): Promise<void> {
    const { folder } = this.#options;
    for (const [broker, key] of samples) {
      const sizeBytes = await folder.store.sizeOf(folder.keyOf(key));
      if (sizeBytes !== undefined && sizeBytes === (point!.objects.get(key) ?? sizeBytes)) continue;
      throw new Error(
        `What broker ${broker} uploads is not in ${folder.addressOf('')}: all brokers need the same remote.storage.url, and a folder that they share`,
      );
    }
  }

  /** This is the last point that has them. */
  async #noteDeleted(last: Point, topicIds: readonly string[]): Promise<void> {
    if (topicIds.length === 0) return;
    const { folder, environment, cluster } = this.#options;
    const names = cluster.topicNamesIn(last.metadata);
    const topics = new Map(topicIds.map((topicId) => [topicId, names.get(topicId)!]));
    await noteDeletedTopics(folder, environment, last, topics);
  }

  /** So that the sweep keeps it for all of `backup.keep.deleted.ms`. */
  async #noteSuperseded({ number }: Point): Promise<void> {
    const { folder, environment } = this.#options;
    const key = folder.keyOf(supersededKey(number));
    await createObject({ ...environment, store: folder.store }, key, [Buffer.from(`${number}\n`)]);
  }

  /** One large object at each broker that has something to settle. */
  async #settle(kept: Kept, isChosen = (_: string): boolean => true): Promise<void> {
    if (kept.unsettled.length === 0) return;
    const { cluster } = this.#options;
    const rows = new Map(kept.last.rows.map((row) => [nameOf(row), row]));
    const byBroker = new Map<number, PointRow>();
    for (const name of kept.unsettled.filter(isChosen)) {
      const row = rows.get(name);
      const leader = row && cluster.leaderOf(row);
      if (leader !== undefined && !byBroker.has(leader)) byBroker.set(leader, row!);
    }
    await Promise.all([...byBroker].map(([broker, row]) => this.#settleAt(kept, broker, row)));
  }

  async #settleAt(kept: Kept, broker: number, row: PointRow): Promise<void> {
    const { cluster } = this.#options;
    const name = nameOf(row);
    const { topicId, partition } = row;
    const number = kept.last.number + 1;
    const { extents: before, index = 0 } = kept.settled.get(name) ?? {};
    const extents = before === undefined ? row.extents : withSettled(row, before)!;
    const range = unsettled({ ...row, extents }, this.#outdated(kept.last));
    const isOther = before !== undefined && range !== undefined && range.to !== before[0]!.base;
    // What is not connected with the first one waits for the next round.
    if (range === undefined || isOther) return this.#drop(kept, name);
    try {
      const isThere = ({ base, next }: Extent): boolean => next > (range.from ?? range.to) && base < range.to;
      const question = { topicId, partition, number, ...range, kept: extents.filter(isThere) };
      const answer = await cluster.ask(broker, 'settle', question, SETTLE_TIMEOUT_MS);
      const { emptyFrom } = answer;
      const following = before ?? extents.slice(0, 1);
      const settled =
        emptyFrom === undefined
          ? [...answer.extents, ...(before ?? [])]
          : following.map((extent, at) => (at === 0 ? { ...extent, base: emptyFrom } : extent));
      const isNews = answer.extents.length > 0 || emptyFrom !== undefined;
      if (!isNews || withSettled(row, settled) === undefined) return this.#drop(kept, name);
      kept.settled.set(name, { extents: settled, index: Math.max(index, answer.index ?? 0) });
      for (const [key, sizeBytes] of answer.objects) kept.settledObjects.set(key, sizeBytes);
    } catch (error) {
      this.#drop(kept, name);
      this.#options.log.debug({ broker, error: (error as Error).message }, 'Old records were not uploaded');
    }
  }

  /** Until the next round. */
  #drop(kept: Kept, name: string): void {
    kept.unsettled = kept.unsettled.filter((other) => other !== name);
  }

  async #sweep(): Promise<void> {
    const { folder, retention } = this.#options;
    try {
      const { oldest, objects } = await sweepBackup(folder, retention);
      this.#oldest = oldest;
      this.counters.removedObjects += objects;
    } catch (error) {
      this.counters.refusedRemovals++;
      // Credentials that may not delete protect the backup from whoever takes over a broker.
      const isMeant = error instanceof ObjectStoreError && error.kind === 'denied';
      if (!isMeant) throw error;
    }
  }

  /** Their time is that of the store, as the newest point tells it. */
  async #sweepOldBackups({ last, gaps, lost = [] }: Kept): Promise<void> {
    const { folder, cluster } = this.#options;
    if (cluster.takenOver().length === 0) return;
    const isWhole = last.number > 0 && gaps.size + lost.length === 0 && !last.rows.some(isIncomplete);
    let nowMs: number | undefined;
    if (isWhole) for await (const point of folder.list(POINTS, pointKey(last.number - 1))) nowMs = point.modifiedMs;
    await this.oldBackups.sweep(nowMs);
  }

  #failed(error: unknown): void {
    // The next attempt looks at the points again: another broker may have made one, or an unanswered one of ours may be there.
    this.#isSure = false;
    if (error instanceof KeeperChangedError) return;
    this.#failedAtMs = this.#options.environment.clock.monotonicMs();
    this.#failingSinceMs ??= this.#failedAtMs;
    // Whoever found it said so.
    if (error instanceof TakenOverError) return;
    this.counters.failures++;
    this.#say(messageWithAdvice(error));
  }

  #say(message: string): void {
    const { environment, cluster, log } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const known = this.#problem;
    const isSaid = known && isSame(known.message, message) && nowMs < known.saidAtMs + REMINDER_MS;
    this.#problem = { message, sinceMs: known?.sinceMs ?? cluster.nowMs(), saidAtMs: isSaid ? known.saidAtMs : nowMs };
    if (isSaid) return;
    log.warn({ error: message }, 'The backup of the cluster is not complete');
  }

  #wentWell(): void {
    if (this.#problem !== undefined) this.#options.log.info({}, 'The backup of the cluster is complete again');
    this.#problem = undefined;
  }
}

/** But for numbers and names of objects, which are others with each attempt. */
function isSame(message: string, other: string): boolean {
  const [some, others] = [message, other].map((text) => text.replace(/[\w-]*\d[\w-]*/g, ''));
  return some === others;
}
