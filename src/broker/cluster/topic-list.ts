/**
 * The topics for a Metadata request that lists all of them. New topics and partitions are hidden until they have
 * leaders, because clients would fail the whole list. They appear after 30 s regardless, unless they are being
 * restored, which may take hours.
 */
import type { GroupId } from '../../std/brands.ts';
import type { Clock } from '../../std/environment.ts';
import type { TopicImage } from './metadata/metadata-image.ts';
import type { MetadataState } from './metadata/metadata-state.ts';

const CREATION_MS_MAX = 30_000;

interface Growing {
  /** The count before the change. */
  readonly partitionCount: number;
  readonly sinceMs: number;
}

export class TopicList {
  readonly #hasReadyLeader: (groupId: GroupId) => boolean;
  readonly #clock: Clock;
  /** By topic id, the oldest first. */
  readonly #growing = new Map<string, Growing>();
  #image: MetadataState;

  /** The topics in `image` count as fully created, unless they are being restored. */
  constructor(image: MetadataState, clock: Clock, hasReadyLeader: (groupId: GroupId) => boolean) {
    this.#hasReadyLeader = hasReadyLeader;
    this.#clock = clock;
    this.#image = image;
    const sinceMs = clock.monotonicMs();
    for (const topicId of image.restoredTopics.keys()) {
      if (this.#isBeingRestored(topicId)) this.#growing.set(topicId, { partitionCount: 0, sinceMs });
    }
  }

  follow(image: MetadataState): void {
    const previous = this.#image;
    this.#image = image;
    const nowMs = this.#clock.monotonicMs();
    for (const [topicId, { sinceMs }] of this.#growing) {
      if (nowMs - sinceMs <= CREATION_MS_MAX) break;
      if (!this.#isBeingRestored(topicId)) this.#growing.delete(topicId);
    }
    for (const name of image.topics.changedSince(previous.topics)) {
      const before = previous.topics.get(name);
      const topic = image.topics.get(name);
      if (before !== undefined && before.topicId !== topic?.topicId) this.#growing.delete(before.topicId);
      if (topic === undefined || this.#growing.has(topic.topicId)) continue;
      const partitionCount = before?.topicId === topic.topicId ? before.partitions.length : 0;
      if (topic.partitions.length > partitionCount) {
        this.#growing.set(topic.topicId, { partitionCount, sinceMs: nowMs });
        // Leader announcements may arrive before the topic does.
        this.#finishedPartitions(topic);
      }
    }
  }

  /** Records finished creations now, in case the leaders are lost before the next listing. */
  noteFinished(): void {
    for (const topicId of this.#growing.keys()) {
      const topic = this.#image.topicById(topicId);
      if (topic !== undefined) this.#finishedPartitions(topic);
    }
  }

  topics(): TopicImage[] {
    const listed: TopicImage[] = [];
    for (const topic of this.#image.topics.values()) {
      const partitionCount = this.#finishedPartitions(topic);
      if (partitionCount === topic.partitions.length) listed.push(topic);
      else if (partitionCount > 0) listed.push({ ...topic, partitions: topic.partitions.slice(0, partitionCount) });
    }
    return listed;
  }

  #finishedPartitions(topic: TopicImage): number {
    const growing = this.#growing.get(topic.topicId);
    if (growing === undefined) return topic.partitions.length;
    const isLate =
      !this.#isBeingRestored(topic.topicId) && this.#clock.monotonicMs() - growing.sinceMs > CREATION_MS_MAX;
    if (!isLate && topic.partitions.some(({ groupId }) => !this.#hasReadyLeader(groupId))) {
      return growing.partitionCount;
    }
    this.#growing.delete(topic.topicId);
    return topic.partitions.length;
  }

  #isBeingRestored(topicId: string): boolean {
    return this.#image.restoredTopics.get(topicId)?.isComplete === false;
  }
}
