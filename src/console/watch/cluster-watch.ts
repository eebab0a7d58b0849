import { shareSettings } from '../../client/admin/share-settings.ts';
import { type ReadRange, readPartitions } from '../../client/consumer/read-partitions.ts';
import { isFinalError, type KafkaClient } from '../../client/kafka-client.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { sum } from '../sum.ts';
import { brokerProblems } from './broker-problems.ts';
import { groupProblems } from './group-problems.ts';
import { type Held, heldIn } from './held.ts';
import { History } from './history.ts';
import { Journal } from './journal.ts';
import { BACKGROUND_POLL_MS, POLL_MS, type Poll, pollCluster } from './poll.ts';
import type { Head } from './position-track.ts';
import { byUrgency, type Problem } from './problem.ts';
import { pollStorage, STORAGE_MS, type Storage } from './storage.ts';

/** The cluster state from which pages are built. */
export interface ClusterSnapshot {
  readonly look: Poll;
  readonly storage: Storage;
  readonly held: Held;
  readonly history: History;
  readonly journal: Journal;
  readonly problems: readonly Problem[];
}

const OUTDATED_MS = 2 * POLL_MS;
const SECOND_POLL_MS = 1000;
const IDLE_POLL_MS = 4 * POLL_MS;
/** A poll is late after twice the duration of the previous one, within these bounds. */
const LATE_MS = { min: 2000, max: 2 * POLL_MS };
const MANY_PARTITIONS = 200;
const HEAD_READS_MAX = 16;
const HEAD_READS_MS = 1000;

/** Polls the cluster for all pages of one user. While none is open it polls slowly, so that charts have no gaps. */
export class ClusterWatch {
  /** The latest state, which is kept during an outage. */
  picture: ClusterSnapshot | undefined;
  outage: { readonly sinceMs: number; readonly error: Error } | undefined;
  /** The current poll is overdue, so the picture may no longer be true. */
  isLate = false;
  readonly journal = new Journal();
  readonly #history = new History();
  readonly #client: KafkaClient;
  readonly #timers: Timers;
  readonly #stuckAfterMs: number;
  readonly #listeners = new Set<() => void>();
  #timer: TimerHandle | undefined;
  #isInBackground = false;
  #isClosed = false;
  #looking: Promise<void> | undefined;
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  #lookMs = 0;
  #isStorageDue = true;
  #headTurn = 0;

  constructor(client: KafkaClient, { timers, stuckAfterMs }: { timers: Timers; stuckAfterMs: number }) {
    this.#client = client;
    this.#timers = timers;
    this.#stuckAfterMs = stuckAfterMs;
  }

  /** Calls `looked` after each poll and when one is late, until the returned function is called. */
  listen(looked: () => void): () => void {
    this.#listeners.add(looked);
    return () => this.#listeners.delete(looked);
  }

  /** Like {@link listen}, but it also polls at once unless the picture is fresh. */
  follow(looked: () => void): () => void {
    const ageMs = this.#client.clock.monotonicMs() - this.#lookedAtMs;
    if (this.#looking === undefined && (this.#isInBackground || ageMs > POLL_MS || this.outage !== undefined)) {
      if (this.#isInBackground && ageMs > OUTDATED_MS) {
        this.picture = undefined;
        this.outage = undefined;
      }
      void this.#poll();
    }
    return this.listen(looked);
  }

  /** Resolves after a poll that started after this call, so that a change is visible. */
  async refresh(): Promise<void> {
    await this.#looking;
    this.#isStorageDue = true;
    await this.#poll();
  }

  close(): void {
    this.#isClosed = true;
    this.#listeners.clear();
    this.#timer?.cancel();
    this.#client.close();
  }

  #poll(): Promise<void> {
    this.#looking ??= this.#lookOnce();
    return this.#looking;
  }

  async #lookOnce(): Promise<void> {
    const { clock } = this.#client;
    const startedMs = clock.wallMs();
    const before = this.picture;
    const beganMs = clock.monotonicMs();
    this.#timer?.cancel();
    this.#timer = this.#timers.after(Math.min(Math.max(LATE_MS.min, 2 * this.#lookMs), LATE_MS.max), () => {
      this.isLate = true;
      for (const listener of this.#listeners) listener();
    });
    try {
      this.picture = await this.#takePicture();
      this.outage = undefined;
    } catch (error) {
      this.outage = { sinceMs: this.outage?.sinceMs ?? this.picture?.look.atMs ?? startedMs, error: error as Error };
    }
    this.#timer.cancel();
    this.isLate = false;
    this.#looking = undefined;
    this.#lookedAtMs = clock.monotonicMs();
    this.#lookMs = this.#lookedAtMs - beganMs;
    if (!this.#isClosed) this.#schedule(this.outage ? POLL_MS : pauseMs(this.picture!, before));
    for (const listener of this.#listeners) listener();
  }

  #schedule(delayMs: number): void {
    this.#isInBackground = false;
    this.#timer = this.#timers.after(delayMs, () => {
      this.#isInBackground = this.#listeners.size === 0;
      if (!this.#isInBackground) void this.#poll();
      // A rejected password is not tried again for the rest of the session.
      else if (!isFinalError(this.outage?.error))
        this.#timer = this.#timers.after(BACKGROUND_POLL_MS - delayMs, () => void this.#poll());
    });
  }

  async #takePicture(): Promise<ClusterSnapshot> {
    const history = this.#history;
    const look = await pollCluster(this.#client);
    const storage = await this.#storageFor(look);
    const held = typeof look.mirror === 'string' ? storage.held : heldIn(look.mirror);
    history.see(look);
    for (const [name, track] of history.groups) track.awaitsPromotion = held.groups.has(name);
    if (storage !== this.picture?.storage)
      for (const [id, track] of history.brokers) track.seeDisk(look.atMs, storage.disks.get(id));
    await Promise.all([this.#readHeads(), this.#checkDeadLetterTopics()]);
    for (const track of history.groups.values()) track.judge(storage, this.#stuckAfterMs);
    const diagnosed = brokerProblems(look, history);
    const keys = new Set(diagnosed.map(({ key }) => key));
    const observed = [...history.groups.values()].flatMap(groupProblems).filter(({ key }) => !keys.has(key));
    const problems = [...diagnosed, ...observed].sort(byUrgency);
    this.journal.see(look, problems, history.groups);
    return { look, storage, held, history, journal: this.journal, problems };
  }

  async #storageFor(look: Poll): Promise<Storage> {
    const last = this.picture;
    const shape = ({ partitions, brokers, mirror }: Poll): string =>
      `${partitions.length} ${partitions.filter(({ end }) => end).length} ${brokers.map(({ state }) => state)} ${typeof mirror}`;
    const isValid =
      last !== undefined && Math.abs(look.atMs - last.storage.atMs) < STORAGE_MS && shape(last.look) === shape(look);
    if (isValid && !this.#isStorageDue) return last.storage;
    this.#isStorageDue = false;
    return pollStorage(this.#client, look);
  }

  async #checkDeadLetterTopics(): Promise<void> {
    const dying = [...this.#history.groups.values()].filter(
      ({ isCurrent, group }) => isCurrent && group.shares?.some(({ isDying }) => isDying),
    );
    await Promise.all(
      dying.map(async (track) => {
        const settings = await shareSettings(this.#client, track.group.name).catch(() => undefined);
        if (settings !== undefined) track.keepsDeadJobs = settings.deadLetterTopic !== null;
      }),
    );
  }

  /** Reads the next unconsumed records of a few groups per poll, in rotation. */
  async #readHeads(): Promise<void> {
    const wanted = [...this.#history.groups.values()].flatMap((track) => track.wantedHeads());
    const first = (this.#headTurn++ * HEAD_READS_MAX) % wanted.length;
    const chosen = [...wanted.slice(first), ...wanted.slice(0, first)].slice(0, HEAD_READS_MAX);
    await Promise.all(
      chosen.map(async (partitions) => {
        const late = new AbortController();
        const timer = this.#timers.after(HEAD_READS_MS, () => late.abort());
        const ranges = partitions.map(({ topic, partition, track }) => ({
          topic,
          partition,
          from: track.next,
          to: track.end,
        }));
        const heads = await readHeads(this.#client, ranges, late.signal);
        timer.cancel();
        for (const { partition, track } of partitions) track.learn(heads.get(partition)!);
      }),
    );
  }
}

/** Rates need two polls, so the second comes early. A large idle cluster is polled less often. */
function pauseMs({ look, problems }: ClusterSnapshot, before: ClusterSnapshot | undefined): number {
  if (before === undefined) return SECOND_POLL_MS;
  const progress = ({ partitions, groups }: Poll): number =>
    sum(partitions, ({ end = 0 }) => end + 1) + sum(groups, ({ offsets }) => sum(offsets, ({ offset }) => offset + 1));
  const isStill = progress(look) === progress(before.look) && problems.every(({ level }) => level === 'fine');
  return isStill && look.partitions.length > MANY_PARTITIONS ? IDLE_POLL_MS : POLL_MS;
}

const PARTITION_BYTES = 16_384;

/** Reads the first record of each range of one topic. Partitions that are not read in time stay `none`. */
async function readHeads(
  client: KafkaClient,
  ranges: readonly ReadRange[],
  signal: AbortSignal,
): Promise<Map<number, Head>> {
  const heads = new Map<number, Head>(ranges.map(({ partition, from }) => [partition, { kind: 'none', offset: from }]));
  const open = new Map(ranges.map(({ partition, to }) => [partition, to]));
  const options = { isolation: 'read_committed', partitionBytes: PARTITION_BYTES, signal } as const;
  try {
    for await (const {
      partition,
      records: [first],
      next,
    } of readPartitions(client, ranges, options)) {
      if (!open.has(partition)) continue;
      heads.set(
        partition,
        first ? { kind: 'record', offset: first.offset, timeMs: first.timestamp } : { kind: 'none', offset: next },
      );
      if (first !== undefined || next === open.get(partition)) open.delete(partition);
      if (open.size === 0) break;
    }
  } catch {
    // A user may have permission to describe a group but not to read its topics.
    for (const partition of open.keys()) heads.set(partition, { kind: 'unreadable' });
  }
  return heads;
}
