/**
 * The partitions that a consumer group owns without a committed offset. Its consumer may be failing on the first record,
 * but it may also have started at the end, or never commit.
 */
import { nameOf, type TopicPartition } from '../../client/topic-partition.ts';
import { HOUR_MS } from '../format.ts';
import type { Group, Poll } from './poll.ts';
import type { Problem } from './problem.ts';
import type { Storage } from './storage.ts';

export interface Uncommitted extends TopicPartition {
  /** The partition's start offset. */
  readonly next: number;
  readonly lag: number;
  /** How long it has been seen with records. */
  readonly seenMs: number;
  /** A record that came after the assignment has waited too long, although the group commits in other partitions. */
  readonly isStuck: boolean;
}

interface Owned extends TopicPartition {
  ownedAtMs: number;
  end: number | undefined;
  filledAtMs?: number;
  grewAtMs?: number;
}

export class UncommittedTrack {
  readonly #owned = new Map<string, Owned>();
  #atMs = 0;
  #groupCommits = false;

  /** A partition stays for `keptMs` after its member has left. */
  see({ assigned = [], offsets }: Group, { atMs, topics }: Pick<Poll, 'atMs' | 'topics'>, keptMs: number): void {
    this.#atMs = atMs;
    this.#groupCommits = offsets.length > 0;
    const committed = new Set(offsets.map(nameOf));
    for (const each of assigned) {
      const name = nameOf(each);
      if (!committed.has(name))
        this.#owned.set(name, { end: undefined, ...each, ...this.#owned.get(name), ownedAtMs: atMs });
    }
    for (const [name, owned] of this.#owned) {
      const polled = topics.get(owned.topic)?.partitions[owned.partition];
      if (polled === undefined || committed.has(name) || atMs - owned.ownedAtMs > keptMs) this.#owned.delete(name);
      if (polled?.end === undefined) continue;
      if (polled.end > 0) owned.filledAtMs ??= atMs;
      if (polled.end > (owned.end ?? polled.end)) owned.grewAtMs ??= atMs;
      owned.end = polled.end;
    }
  }

  /** Those that have records. */
  list(starts: Storage['starts'], stuckAfterMs: number): Uncommitted[] {
    const nowMs = this.#atMs;
    return [...this.#owned].flatMap(([name, { topic, partition, end = 0, filledAtMs = nowMs, grewAtMs = nowMs }]) => {
      const next = starts.get(name) ?? 0;
      const isStuck = this.#groupCommits && nowMs - grewAtMs >= stuckAfterMs;
      return next < end ? { topic, partition, next, lag: end - next, seenMs: nowMs - filledAtMs, isStuck } : [];
    });
  }
}

/** Undefined while a first commit may still come. A consumer at the end of a quiet partition stays like this for long. */
export function concernOf(partitions: readonly Uncommitted[], stuckAfterMs: number): Problem['level'] | undefined {
  const overdue = partitions.filter(({ seenMs }) => seenMs >= stuckAfterMs);
  if (overdue.length === 0) return undefined;
  if (overdue.some(({ isStuck }) => isStuck)) return 'act';
  return overdue.some(({ seenMs }) => seenMs < stuckAfterMs + HOUR_MS) ? 'watch' : 'fine';
}
