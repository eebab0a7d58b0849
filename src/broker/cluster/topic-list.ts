/**
 * The topics for whoever asks for all of them. A topic is in the list once its creation is finished, and so are partitions
 * that were added to it: before, they have no leaders, which clients take for an error of the whole list. One that gets no
 * leaders for long is shown as it is, unless it waits for its records from a backup, which may take hours.
 */
import type { GroupId } from '../../std/brands.ts';
import type { Clock } from '../../std/environment.ts';
import type { TopicImage } from './metadata-image.ts';
import type { MetadataState } from './metadata-state.ts';

const CREATION_MS_MAX = 30_000;

interface Growing {
  /** Partitions there were before. */
  readonly partitionCount: number;
  readonly sinceMs: number;
}

export class TopicList {
  readonly #hasReadyLeader: (groupId: GroupId) => boolean;
  readonly #clock: Clock;
  /** By topic id, the oldest first. */
  readonly #growing = new Map<string, Growing>();
  #image: MetadataState;

  /** Whatever `image` has is finished, but for what is being restored. */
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
        // A broker may hear of the leaders before it hears of the topic.
        this.#finishedPartitions(topic);
      }
    }
  }

  /** A creation that is finished now stays so, also if the leaders are gone again before anybody asks. */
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
