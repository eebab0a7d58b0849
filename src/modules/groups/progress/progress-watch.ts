/** Finds the consumer groups that have members, but do not commit the records that wait for them. */
import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { GroupId } from '../../../std/brands.ts';
import { entryOf } from '../../../std/entry-of.ts';
import type { Timers } from '../../../std/environment.ts';
import { finishInTurns, forEachInSteps, ITEMS_PER_STEP, type Steps } from '../../../std/steps.ts';
import type { ClassicPartitions } from '../consumer-subscription.ts';
import type { DurableGroup } from '../group-command.ts';
import type { GroupState } from '../group-state.ts';
import { assignedPartitions } from './assigned-partitions.ts';
import type { Lookup, NextRecord } from './next-records.ts';
import { CHECK_MS, PartitionProgress } from './partition-progress.ts';

/** A consumer that fails on a record often crashes and restarts, so a partition is still read for this long without an owner. */
const RESTART_MS = 30_000;
/** A supervisor may wait for minutes before the next start. */
const REMEMBERED_MS = 600_000;

export interface ProgressOptions {
  /** The shards that this broker coordinates. */
  states(): Iterable<GroupState>;
  image(): Pick<MetadataImage, 'topics' | 'topicById'>;
  ask(lookups: Iterable<Lookup>): Promise<ReadonlyMap<Lookup, NextRecord>>;
  readonly timers: Pick<Timers, 'soon'>;
}

interface WatchedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly progress: PartitionProgress;
  /** The same object for all partitions of one member. */
  readonly owner: object;
  unownedMs: number;
}

/** By the Raft group of the partition, which a topic that is created again does not get back. */
type WatchedGroup = Map<GroupId, WatchedPartition>;

export interface StandingGroup {
  readonly groupId: string;
  /** The longest wait comes first. */
  readonly partitions: readonly WatchedPartition[];
}

interface Question {
  readonly progress: PartitionProgress;
  readonly lookup: Lookup;
  readonly groupCommits: boolean;
}

export class ProgressWatch {
  /** The groups whose consumers have a record, and do not get past it. */
  stuck: readonly StandingGroup[] = [];
  /** The others that have no commit in a partition with records. They may have started at its end. */
  uncommitted: readonly StandingGroup[] = [];
  readonly #options: ProgressOptions;
  #groups = new Map<string, WatchedGroup>();

  constructor(options: ProgressOptions) {
    this.#options = options;
  }

  /** To be called every {@link CHECK_MS}. */
  async check(): Promise<void> {
    const { ask, timers } = this.#options;
    // Groups that have read everything share their lookups.
    const lookups = new Map<string, Lookup>();
    const questions = await finishInTurns(this.#seeGroups(lookups), timers);
    const found = await ask(lookups.values());
    const answer = ({ progress, lookup, groupCommits }: Question): void =>
      progress.seeLog(found.get(lookup), groupCommits);
    await finishInTurns(forEachInSteps(questions, answer), timers);
    this.#judge();
  }

  *#seeGroups(lookups: Map<string, Lookup>): Steps<Question[]> {
    const groups = new Map<string, WatchedGroup>();
    const questions: Question[] = [];
    let work = 0;
    for (const state of [...this.#options.states()]) {
      for (const group of state.groups()) {
        const watched = this.#seeMembers(state, group);
        work += 1 + watched.size;
        if (watched.size > 0) {
          groups.set(group.groupId, watched);
          for (const question of this.#seeCommits(state, group, watched, lookups)) questions.push(question);
        }
        if (work < ITEMS_PER_STEP) continue;
        work = 0;
        yield;
      }
    }
    this.#groups = groups;
    return questions;
  }

  #seeMembers(state: GroupState, group: DurableGroup): WatchedGroup {
    const watched: WatchedGroup = this.#groups.get(group.groupId) ?? new Map();
    for (const [log, each] of watched) {
      each.unownedMs += CHECK_MS;
      if (each.unownedMs > REMEMBERED_MS) watched.delete(log);
    }
    const image = this.#options.image();
    for (const owner of assignedPartitions(state, group, image)) {
      for (const { topic, partition } of owner.flatMap(eachPartition)) {
        const log = image.topics.get(topic)?.partitions[partition]?.groupId;
        if (log === undefined) continue;
        const progress = watched.get(log)?.progress ?? new PartitionProgress();
        watched.set(log, { topic, partition, progress, owner, unownedMs: 0 });
      }
    }
    return watched;
  }

  *#seeCommits(
    state: GroupState,
    { groupId, generation }: DurableGroup,
    watched: WatchedGroup,
    lookups: Map<string, Lookup>,
  ): Generator<Question> {
    const { topics } = this.#options.image();
    const offsets = state.offsets(groupId);
    // Partitions that move matter only as an explanation for those that wait.
    const hasWaits = [...watched.values()].some(({ progress }) => progress.waitedMs > 0);
    for (const [log, { topic, partition, progress, unownedMs }] of watched) {
      const committed = offsets.get(topic)?.get(partition);
      const offset = committed?.topicId === topics.get(topic)?.topicId ? committed?.offset : undefined;
      const hasMoved = progress.seeCommit({ offset, generation });
      if ((hasMoved && !hasWaits) || unownedMs > RESTART_MS) continue;
      const { next, needsRead } = progress;
      const lookup = entryOf(lookups, `${log} ${next} ${needsRead}`, () => ({ log, offset: next, reads: needsRead }));
      yield { progress, lookup, groupCommits: offsets.size > 0 };
    }
  }

  #judge(): void {
    const stuck: StandingGroup[] = [];
    const uncommitted: StandingGroup[] = [];
    for (const [groupId, watched] of this.#groups) {
      const read = [...watched.values()].filter(({ unownedMs }) => unownedMs <= RESTART_MS);
      const busy = new Set(read.filter(({ progress }) => progress.isCatchingUp).map(({ owner }) => owner));
      const overdue = read
        .filter(({ progress, owner }) => progress.isOverdue(busy.has(owner)))
        .sort((some, other) => other.progress.waitedMs - some.progress.waitedMs);
      const certain = overdue.filter(({ progress }) => progress.isCertain);
      if (certain.length > 0) stuck.push({ groupId, partitions: certain });
      else if (overdue.length > 0) uncommitted.push({ groupId, partitions: overdue });
    }
    this.stuck = stuck;
    this.uncommitted = uncommitted;
  }
}

function eachPartition({ topic, partitions }: ClassicPartitions[number]): { topic: string; partition: number }[] {
  return partitions.map((partition) => ({ topic, partition }));
}
