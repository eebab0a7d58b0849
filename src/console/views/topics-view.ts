import { nameOf } from '../../client/topic-partition.ts';
import { sum } from '../sum.ts';
import type { ClusterSnapshot } from '../watch/cluster-watch.ts';
import { KEEPS_UP_MS } from '../watch/group-track.ts';
import type { History } from '../watch/history.ts';
import type { Topic } from '../watch/poll.ts';
import type { ViewContext } from './view.ts';

export interface SlowestReader {
  readonly group: string;
  readonly behindMs: number | undefined;
  readonly isStuck: boolean;
  readonly isDying: boolean;
  readonly isFailing: boolean;
  readonly keepsUp: boolean;
  readonly hasMembers: boolean;
}

export function topicsView(context: ViewContext) {
  const { look, history } = context;
  const readers = slowestReaders(history, ({ topic }) => topic);
  const topics = [...look.topics.values()].map((topic) => ({
    ...topicFacts(topic, context),
    spark: history.topics.get(topic.name)?.spark() ?? [],
    reader: readers.get(topic.name),
  }));
  return { topics, rate: history.rateOf(history.written) };
}

export function requireTopic({ look }: Pick<ClusterSnapshot, 'look'>, name = ''): Topic {
  const topic = look.topics.get(name);
  if (topic === undefined) throw new Error(`There is no topic “${name}”, or you lack permission`);
  return topic;
}

export function topicFacts({ name, partitions }: Topic, { history, storage }: ClusterSnapshot) {
  const sizes = partitions.map((each) => storage.sizes.get(nameOf(each)));
  return {
    name,
    partitionCount: partitions.length,
    leaderless: partitions.filter(({ leader }) => leader === undefined).length,
    rate: history.rateOf(history.topics.get(name)),
    bytes: sizes.includes(undefined) ? undefined : sum(sizes, (size) => size),
    retention: storage.retentions.get(name),
  };
}

/** The slowest group per topic or per partition, depending on `keyOf`. */
export function slowestReaders({ groups }: History, keyOf: typeof nameOf): Map<string, SlowestReader> {
  const slowest = new Map<string, SlowestReader>();
  const rank = ({
    isStuck,
    isDying,
    isFailing,
    keepsUp,
    hasMembers,
    behindMs = KEEPS_UP_MS,
  }: SlowestReader): number => {
    if (isStuck || isDying || isFailing) return Number.POSITIVE_INFINITY;
    // A group that has read everything and left matters only if the topic has no other.
    return keepsUp && !hasMembers ? -1 : behindMs;
  };
  for (const [group, track] of groups) {
    const dying = new Set(track.group.shares?.filter(({ isDying }) => isDying).map(nameOf));
    const failing = new Set(track.group.shares?.filter(({ isFailing }) => isFailing).map(nameOf));
    for (const position of [
      ...track.positions,
      ...track.uncommitted.map((each) => ({ ...each, behindMs: undefined })),
    ]) {
      const { behindMs, isStuck } = position;
      const isDying = dying.has(nameOf(position));
      const isFailing = failing.has(nameOf(position));
      const keepsUp = !isStuck && !isDying && !isFailing && (behindMs ?? KEEPS_UP_MS) < KEEPS_UP_MS;
      const reader = { group, behindMs, isStuck, isDying, isFailing, keepsUp, hasMembers: track.group.isRunning };
      const known = slowest.get(keyOf(position));
      if (known === undefined || rank(reader) > rank(known)) slowest.set(keyOf(position), reader);
    }
  }
  return slowest;
}
