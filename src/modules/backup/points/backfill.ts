/**
 * Has partition leaders upload records that predate the backup, are in old packs or have been compacted, between the rounds.
 *
 * An object is useless once the point with the number in its key exists, because the sweep would delete it. So a late
 * result cannot be kept. Instead, each broker's objects are as small as its link to the bucket requires.
 */
import type { Environment } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import { budgetsOf, type WorkBudgets } from '../../../std/work-budgets.ts';
import { nameOf } from '../../bucket/backup-keys.ts';
import type { Extent, Point, PointRow } from '../../bucket/point.ts';
import { BackfillProgress, type BackfillProgressOptions } from './backfill-progress.ts';
import type { BackfillRequest, BackfillResponse } from './backup-requests.ts';
import type { BackfilledRecords } from './backup-round.ts';
import { BrokerWaits } from './broker-waits.ts';
import { nextBackfill, withBackfilled } from './choose-extent.ts';
import type { ClusterSource } from './cluster-source.ts';
import type { ExtentRules } from './extent-rules.ts';
import { nextToRefresh } from './plan-refresh.ts';
import { RefreshProgress } from './refresh-progress.ts';

export interface BackfillOptions extends BackfillProgressOptions {
  readonly cluster: ClusterSource;
  readonly environment: Pick<Environment, 'clock' | 'budgets'>;
  readonly rules: ExtentRules;
  readonly log: Log;
}

/** The backfill since the newest point. */
export interface BackfillState {
  readonly last: Point;
  /** Partitions with records to backfill, by {@link nameOf}. */
  toBackfill: string[];
  /** Partitions with a refresh. One that is in both lists is not refreshed before the next round. */
  toRefresh: string[];
  readonly backfilled: Map<string, BackfilledRecords>;
  readonly backfilledObjects: Map<string, number>;
}

/** The size of a broker's first object, and of the smallest, as a share of the full size. */
const SMALLEST_SHARE = 1 / 16;
/** For uploads that cannot shrink: the smallest objects, and those that replace others. */
const WAIT_MS_MAX = 480_000;
/** The shortest time between two warnings about one broker. */
const WARNING_MS = 600_000;

export class Backfill {
  readonly progress: BackfillProgress;
  readonly refreshes: RefreshProgress;
  readonly #options: BackfillOptions;
  readonly #budgets: WorkBudgets;
  readonly #waits: BrokerWaits;
  /** The size of the next object, by broker. */
  readonly #sizes = new Map<number, number>();
  readonly #warnedAtMs = new Map<number, number>();

  constructor(options: BackfillOptions) {
    this.#options = options;
    this.progress = new BackfillProgress(options);
    this.refreshes = new RefreshProgress(options);
    this.#budgets = budgetsOf(options.environment);
    this.#waits = new BrokerWaits(options.environment.clock, {
      minMs: this.#budgets.backfillWaitMs,
      maxMs: WAIT_MS_MAX,
    });
  }

  /** Requests one object from each broker that leads one of the partitions `names`. */
  async step(state: BackfillState, names: readonly string[], outdated: ReadonlySet<string>): Promise<void> {
    const { cluster } = this.#options;
    const rows = new Map(state.last.rows.map((row) => [nameOf(row), row]));
    const byBroker = new Map<number, PointRow>();
    for (const name of names) {
      const row = rows.get(name);
      const leader = row && cluster.leaderOf(row);
      if (leader !== undefined && !byBroker.has(leader)) byBroker.set(leader, row!);
    }
    const stepAt = async (broker: number, row: PointRow): Promise<void> => {
      try {
        if (state.toBackfill.includes(nameOf(row))) await this.#backfillAt(state, broker, row, outdated);
        else await this.#refreshAt(state, broker, row);
      } catch (error) {
        skip(state, nameOf(row));
        this.#logFailure(broker, row, error as Error);
      }
    };
    await Promise.all([...byBroker].map(([broker, row]) => stepAt(broker, row)));
  }

  async #backfillAt(state: BackfillState, broker: number, row: PointRow, outdated: ReadonlySet<string>): Promise<void> {
    const name = nameOf(row);
    const { topicId, partition } = row;
    const number = state.last.number + 1;
    const { extents: before, refreshedTo } = state.backfilled.get(name) ?? {};
    const extents = before === undefined ? row.extents : withBackfilled(row, before)!;
    const range = nextBackfill({ ...row, extents }, outdated);
    const isOther = before !== undefined && range !== undefined && range.to !== before[0]!.base;
    // A range that is not adjacent to the one already backfilled waits for the next round.
    if (range === undefined || isOther || refreshedTo !== undefined) return skip(state, name);
    const isOlder = range.from === undefined;
    if (isOlder) this.progress.requested(broker, name, range.to);
    const isThere = ({ base, next }: Extent): boolean => next > (range.from ?? range.to) && base < range.to;
    const request = { topicId, partition, number, ...range, kept: extents.filter(isThere) };
    const response = await (isOlder ? this.#sendSized(broker, request) : this.#send(broker, request));
    const { emptyFrom } = response;
    const following = before ?? extents.slice(0, 1);
    const backfilled =
      emptyFrom === undefined
        ? [...response.extents, ...(before ?? [])]
        : following.map((extent, at) => (at === 0 ? { ...extent, base: emptyFrom } : extent));
    if (!keep(state, row, response, { extents: backfilled })) return skip(state, name);
    if (isOlder) this.progress.uploaded(broker, name, backfilled[0]!.base);
  }

  async #refreshAt(state: BackfillState, broker: number, row: PointRow): Promise<void> {
    const name = nameOf(row);
    const { topicId, partition } = row;
    const { from: reached, ...refresh } = row.compaction!.refresh!;
    const { extents: before = [], refreshedTo = reached } = state.backfilled.get(name) ?? {};
    const extents = before.length === 0 ? row.extents : withBackfilled(row, before)!;
    const kept = nextToRefresh(extents, refreshedTo, refresh.to, this.#sizeAt(broker));
    if (kept.length === 0) return skip(state, name);
    const [from, to] = [kept[0]!.base, kept.at(-1)!.next];
    const level = Math.max(...kept.map((extent) => extent.level));
    const request = { topicId, partition, number: state.last.number + 1, from, to, level, kept, refresh };
    const response = await this.#sendSized(broker, request);
    this.refreshes.answered(broker);
    // If compaction has left nothing, the next extent takes the offsets.
    const following = extents.filter(({ base }) => base === to).map((extent) => ({ ...extent, base: from }));
    const added = response.emptyFrom === undefined ? response.extents : following;
    const refreshed = { extents: [...before.filter(({ next }) => next <= from), ...added], refreshedTo: to };
    if (added.length === 0 || !keep(state, row, response, refreshed)) skip(state, name);
  }

  #logFailure(broker: number, { topicId, partition }: PointRow, error: Error): void {
    const { cluster, environment, log } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const isDue = nowMs >= (this.#warnedAtMs.get(broker) ?? Number.NEGATIVE_INFINITY) + WARNING_MS;
    if (isDue) this.#warnedAtMs.set(broker, nowMs);
    const facts = { broker, topic: cluster.topicOf(topicId), partition, error: error.message };
    log[isDue ? 'warn' : 'debug'](facts, 'Failed to upload old records');
  }

  #send(broker: number, request: BackfillRequest): Promise<BackfillResponse> {
    return this.#waits.send(broker, (timeoutMs) => this.#options.cluster.ask(broker, 'backfill', request, timeoutMs));
  }

  #sizeAt(broker: number): number {
    return Math.max(Math.ceil(this.#options.rules.objectBytes * SMALLEST_SHARE), this.#sizes.get(broker) ?? 0);
  }

  async #sendSized(broker: number, request: BackfillRequest): Promise<BackfillResponse> {
    const { environment, rules } = this.#options;
    const sizeBytes = this.#sizeAt(broker);
    const startMs = environment.clock.monotonicMs();
    let doneBytes = 0;
    try {
      const response = await this.#send(broker, { ...request, sizeBytes });
      const done = request.refresh && response.index !== undefined ? request.kept! : response.extents;
      doneBytes = done.reduce((sum, extent) => sum + extent.sizeBytes, 0);
      return response;
    } finally {
      const waitShare = (environment.clock.monotonicMs() - startMs) / this.#budgets.backfillWaitMs;
      const next = nextSize(sizeBytes, doneBytes, waitShare);
      this.#sizes.set(broker, Math.min(rules.objectBytes, next));
      if (waitShare >= FAST_SHARE && next < rules.objectBytes) this.#budgets.filled('backfillWaitMs');
    }
  }
}

/** Keeps a response for the next point. False if it has nothing new, or does not fit the row. */
function keep(
  state: BackfillState,
  row: PointRow,
  response: BackfillResponse,
  records: Omit<BackfilledRecords, 'index'>,
): boolean {
  const isNews = response.extents.length > 0 || response.emptyFrom !== undefined;
  if (!isNews || withBackfilled(row, records.extents) === undefined) return false;
  const index = Math.max(state.backfilled.get(nameOf(row))?.index ?? 0, response.index ?? 0);
  state.backfilled.set(nameOf(row), { ...records, index });
  for (const [key, sizeBytes] of response.objects) state.backfilledObjects.set(key, sizeBytes);
  return true;
}

/** An upload should take about a quarter of the wait. Between these shares, its size stays the same. */
const FAST_SHARE = 1 / 8;
const SLOW_SHARE = 1 / 2;

function nextSize(sizeBytes: number, uploadedBytes: number, waitShare: number): number {
  if (waitShare > SLOW_SHARE) return Math.ceil(sizeBytes / (4 * waitShare));
  // A failure or the small rest of a partition says nothing about the link.
  return waitShare < FAST_SHARE && uploadedBytes > sizeBytes / 2 ? 2 * sizeBytes : sizeBytes;
}

/** Skips a partition until the next round. */
function skip(state: BackfillState, name: string): void {
  state.toBackfill = state.toBackfill.filter((other) => other !== name);
  state.toRefresh = state.toRefresh.filter((other) => other !== name);
}
