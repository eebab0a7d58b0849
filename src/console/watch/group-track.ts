import { holdIn, type SharePosition } from '../../client/admin/share-offsets.ts';
import { nameOf, perTopic, type TopicPartition } from '../../client/topic-partition.ts';
import { sum } from '../sum.ts';
import { hourSeries } from './hour-series.ts';
import { type Group, givesRate, type Poll } from './poll.ts';
import { PositionTrack } from './position-track.ts';
import type { Problem } from './problem.ts';
import type { Storage } from './storage.ts';
import { concernOf, type Uncommitted, UncommittedTrack } from './uncommitted-track.ts';

export interface Position extends TopicPartition {
  readonly committed: number;
  /** The offset of the next record. */
  readonly next: number;
  readonly lag: number;
  readonly behindMs: number | undefined;
  readonly isStuck: boolean;
  /** The time until retention deletes the next record. */
  readonly losesInMs: number | undefined;
}

export type Outlook =
  | { readonly kind: 'stuck'; readonly at: Position; readonly count: number }
  | { readonly kind: 'no-members'; readonly losesInMs: number | undefined }
  | { readonly kind: 'uncommitted'; readonly count: number; readonly level: Problem['level'] | undefined }
  | { readonly kind: 'catches-up'; readonly inMs: number }
  | { readonly kind: 'limited'; readonly limit: 'rate' | 'concurrency'; readonly isGrowing: boolean }
  | {
      readonly kind:
        | 'paused'
        | 'mirrored'
        | 'checking'
        | 'dying'
        | 'failing'
        | 'retrying'
        | 'falls-behind'
        | 'behind'
        | 'keeps-up'
        | 'no-offsets'
        | 'no-coordinator'
        | 'no-leader';
    };

export interface TrackedPartition extends TopicPartition {
  readonly track: PositionTrack;
  /** False if no leader reported the end offset. */
  readonly isCurrent: boolean;
  readonly share: SharePosition | undefined;
}

/** Clients commit every few seconds, so even a group that keeps up appears to lag by up to this much. */
export const KEEPS_UP_MS = 15_000;
const TREND_MS = 60_000;
/** A consumer that fails on a record often crashes and restarts, so its group may be empty for this long. */
const RESTART_MS = 5 * 60_000;
/** Most restarts take less. */
const CRASH_MS = 30_000;

/** One group over time. */
export class GroupTrack {
  readonly behind = hourSeries();
  readonly written = hourSeries();
  readonly read = hourSeries();
  group: Group;
  positions: readonly Position[] = [];
  uncommitted: readonly Uncommitted[] = [];
  /** When a share group was last seen to accept a job. */
  acceptedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the share group has a dead-letter topic. It is checked only while its jobs die. */
  keepsDeadJobs = false;
  /** A mirror sets its offsets, and its consumers cannot join. */
  awaitsPromotion = false;
  readonly #uncommitted = new UncommittedTrack();
  #stuckAfterMs = 0;
  #partitions = new Map<string, TrackedPartition>();
  /** False if the latest poll did not reach its coordinator. */
  isCurrent = true;
  /** The topics with committed offsets in a partition whose leader did not respond. */
  #unheardTopics = new Set<string>();
  #atMs = 0;
  #ranAtMs = 0;
  #movedAtMs = 0;

  constructor(group: Group) {
    this.group = group;
  }

  see(group: Group, { atMs, topics }: Pick<Poll, 'atMs' | 'topics'>): void {
    const before = this.#partitions;
    this.#partitions = new Map();
    this.isCurrent = true;
    this.#unheardTopics = new Set();
    const shares = new Map(group.shares?.map((each) => [nameOf(each), each]));
    for (const { topic, isOffline } of shares.values()) if (isOffline) this.#unheardTopics.add(topic);
    let written = 0;
    let read = 0;
    for (const { topic, partition, offset } of group.offsets) {
      const name = nameOf({ topic, partition });
      const known = before.get(name)?.track;
      const polled = topics.get(topic)?.partitions[partition];
      const isCurrent = polled?.end !== undefined;
      if (polled !== undefined && !isCurrent) this.#unheardTopics.add(topic);
      const end = polled?.end ?? known?.end;
      if (end === undefined || !topics.has(topic)) continue;
      // One long job or backoff holds a share group's start offset back, so the waiting records show its pace.
      const share = shares.get(name);
      const committed = Math.max(offset, end - (share?.counts?.waiting ?? share?.lag ?? end));
      // A delayed job counts as written when it is due.
      const scheduled = share?.scheduled ?? 0;
      const newlyScheduled = scheduled - (before.get(name)?.share?.scheduled ?? scheduled);
      written += Math.max(0, end - (known?.end ?? end) - newlyScheduled);
      read += Math.max(0, committed - (known?.committed ?? committed) - newlyScheduled);
      const accepted = share?.counts?.accepted ?? 0;
      if (accepted > (before.get(name)?.share?.counts?.accepted ?? accepted)) this.acceptedAtMs = atMs;
      const track = known ?? new PositionTrack();
      track.see({ committed, end, atMs });
      this.#partitions.set(name, { topic, partition, track, isCurrent, share });
    }
    // Without members, one offset change is a reset. Repeated changes mean a consumer that runs between polls.
    const hasRun = group.isRunning || (read > 0 && atMs - this.#movedAtMs < TREND_MS);
    if (read > 0) this.#movedAtMs = group.isRunning ? 0 : atMs;
    const elapsedMs = atMs - this.#atMs;
    if (givesRate(elapsedMs)) {
      this.written.add(atMs, (1000 * written) / elapsedMs);
      this.read.add(atMs, hasRun || this.group.isRunning ? (1000 * read) / elapsedMs : 0);
    }
    this.#uncommitted.see(group, { atMs, topics }, RESTART_MS);
    this.group = group;
    this.#atMs = atMs;
    if (hasRun && !this.awaitsPromotion) this.#ranAtMs = atMs;
  }

  /** The partitions whose next records have to be read, topic by topic. */
  wantedHeads(): TrackedPartition[][] {
    const wanted = [...this.#partitions.values()].filter(
      ({ track, isCurrent }) => this.isCurrent && isCurrent && track.needsHead,
    );
    return perTopic(wanted, (each) => each).map(({ partitions }) => partitions);
  }

  /** Completes a poll, after the heads have been read. */
  judge({ retentions, starts }: Pick<Storage, 'retentions' | 'starts'>, stuckAfterMs: number): void {
    this.#stuckAfterMs = stuckAfterMs;
    this.uncommitted = this.#uncommitted.list(starts, stuckAfterMs);
    const wasStuck = new Map(this.positions.filter(({ isStuck }) => isStuck).map((each) => [nameOf(each), each.next]));
    const mayRestart = this.#atMs - this.#ranAtMs < RESTART_MS;
    // Partitions that stopped together pass the threshold in different polls, and the first must not get the blame.
    const hasStuck = [...this.#partitions.values()].some(
      ({ track, isCurrent }) => isCurrent && track.standsFor(stuckAfterMs),
    );
    const limitMs = hasStuck ? stuckAfterMs / 2 : stuckAfterMs;
    this.positions = [...this.#partitions].map(([name, { topic, partition, track, isCurrent, share }]) => {
      const { committed, next, lag } = track;
      // Offsets would make a job that has just become due look as late as its delay is long.
      const behindMs = this.isCurrent && isCurrent ? (share?.waitingMs ?? track.behindMs) : undefined;
      const isTried = this.#ranAtMs === this.#atMs || (mayRestart && wasStuck.get(name) === next);
      const retention = retentions.get(topic);
      const losesInMs = typeof retention === 'number' && behindMs ? Math.max(0, retention - behindMs) : undefined;
      return {
        topic,
        partition,
        committed,
        next,
        lag,
        behindMs,
        isStuck: isTried && behindMs !== undefined && track.standsFor(limitMs),
        losesInMs,
        ...(share && {
          committed: share.start!,
          next: share.lag === 0 && !share.scheduled ? next : share.start!,
          lag: share.lag ?? lag,
          isStuck: false,
        }),
      };
    });
    const behindMs = behindOf(this.positions);
    if (behindMs !== undefined) this.behind.add(this.#atMs, behindMs);
  }

  get isShareGroup(): boolean {
    return this.group.shares !== undefined;
  }

  /** The jobs of a share group that are due and have no worker. */
  get waitingJobs(): number {
    return sum(this.group.shares ?? [], ({ counts }) => counts?.waiting ?? 0);
  }

  /** Where the group is stuck or has stopped. If there are several, commits do not show which record is to blame. */
  get stops(): Position[] {
    if (this.isShareGroup || this.awaitsPromotion) return [];
    const stuck = this.positions.filter(({ isStuck }) => isStuck);
    return this.group.isRunning || stuck.length > 0 ? stuck : this.positions.filter(({ lag }) => lag > 0);
  }

  /** With `topic`, only that topic counts. */
  outlook(topic?: string): Outlook {
    const positions = inTopic(this.positions, topic);
    const uncommitted = inTopic(this.uncommitted, topic);
    const shares = inTopic(this.group.shares ?? [], topic);
    if (!this.isCurrent) return { kind: 'no-coordinator' };
    if (this.awaitsPromotion) return { kind: 'mirrored' };
    if (this.group.shares === null) return { kind: 'no-leader' };
    const hold = holdIn(this.group.shares ?? []);
    if (hold === 'pause') return { kind: 'paused' };
    const stuck = positions.filter(({ isStuck }) => isStuck).sort((a, b) => b.behindMs! - a.behindMs!);
    if (stuck[0] !== undefined) return { kind: 'stuck', at: stuck[0], count: stuck.length };
    const isUnheard = topic === undefined ? this.#unheardTopics.size > 0 : this.#unheardTopics.has(topic);
    const level = concernOf(uncommitted, this.#stuckAfterMs);
    // A consumer that fails on a first record has no members between its restarts.
    const isTried = this.group.isRunning || this.#atMs - this.#ranAtMs < CRASH_MS;
    if (uncommitted.length > 0 && isTried && !isUnheard && (level === 'act' || keepsUp(positions)))
      return { kind: 'uncommitted', count: uncommitted.length, level };
    if (!this.group.isRunning) {
      const [losesInMs] = positions.flatMap((each) => each.losesInMs ?? []).sort((a, b) => a - b);
      return { kind: 'no-members', losesInMs };
    }
    if (shares.some(({ isDying }) => isDying)) return { kind: 'dying' };
    if (shares.some(({ isFailing }) => isFailing)) return { kind: 'failing' };
    if (isUnheard) return { kind: 'no-leader' };
    if (positions.length === 0) return { kind: 'no-offsets' };
    const isRetrying = shares.some(({ counts }) => counts?.delayed) && this.#atMs - this.acceptedAtMs > TREND_MS;
    if (keepsUp(positions)) return { kind: isRetrying ? 'retrying' : 'keeps-up' };
    if (positions.some((each) => each.lag > 0 && this.#partitions.get(nameOf(each))?.track.isAtFirstSight))
      return { kind: 'checking' };
    const [written = 0, read = 0] = [this.written, this.read].map((each) =>
      each.mean(this.#atMs - TREND_MS, this.#atMs),
    );
    if (read > written * 1.02)
      return { kind: 'catches-up', inMs: (1000 * sum(positions, ({ lag }) => lag)) / (read - written) };
    const isGrowing = read < written * 0.98;
    if (hold !== undefined) return { kind: 'limited', limit: hold, isGrowing };
    return { kind: isGrowing ? 'falls-behind' : 'behind' };
  }
}

export function inTopic<Item extends TopicPartition>(
  items: readonly Item[],
  topic: string | undefined,
): readonly Item[] {
  return topic === undefined ? items : items.filter((each) => each.topic === topic);
}

function keepsUp(positions: readonly Position[]): boolean {
  return positions.length === 0 || (behindOf(positions) ?? KEEPS_UP_MS) < KEEPS_UP_MS;
}

/** The largest time lag. Undefined if a partition's lag is unknown and all others keep up. */
export function behindOf(positions: readonly Position[]): number | undefined {
  const worst = positions.reduce((most, { behindMs = 0 }) => Math.max(most, behindMs), 0);
  const isKnown =
    positions.length > 0 && (worst >= KEEPS_UP_MS || positions.every(({ behindMs }) => behindMs !== undefined));
  return isKnown ? worst : undefined;
}
