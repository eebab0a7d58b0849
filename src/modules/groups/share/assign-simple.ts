/**
 * Gives every partition a member and every member a partition, evenly among the members that share their topics. The
 * result follows from the durable state alone, so it needs no storage, and a new coordinator arrives at the same one.
 */
import type { ShareGroupState } from './share-group-state.ts';

export interface AssignedTopic {
  readonly topicId: string;
  readonly topicName: string;
  readonly partitions: readonly number[];
}

/** In the order of the members. */
export function assignSimple({ members, topics }: Omit<ShareGroupState, 'epoch'>): AssignedTopic[][] {
  const subscriptions = members.map((member) => new Set(member.subscribedTopicNames));
  const subscribersOf = (name: string): number[] => subscriptions.flatMap((names, at) => (names.has(name) ? at : []));
  const assignment = members.map((): AssignedTopic[] => []);
  for (const pool of Map.groupBy(topics, ({ name }) => subscribersOf(name).join()).values()) {
    const subscribers = subscribersOf(pool[0]!.name);
    const partitions = pool.flatMap((topic) =>
      Array.from({ length: topic.partitionCount }, (_, index) => ({ topic, index })),
    );
    const shares = divide(partitions, subscribers.length);
    for (const [at, position] of subscribers.entries()) {
      for (const [{ topicId, name }, own] of Map.groupBy(shares[at % shares.length]!, ({ topic }) => topic)) {
        assignment[position]!.push({
          topicId,
          topicName: name,
          partitions: own.map(({ index }) => index).sort((a, b) => a - b),
        });
      }
    }
  }
  return assignment;
}

/** Each further share takes from the largest ones, so one more member moves nothing between the others. */
function divide<Item>(items: readonly Item[], count: number): Item[][] {
  const shares = [[...items]];
  while (shares.length < Math.min(count, items.length)) {
    const donors = [...shares].sort((some, other) => other.length - some.length);
    const length = Math.floor(items.length / (shares.length + 1));
    shares.push(Array.from({ length }, (_, at) => donors[at % donors.length]!.pop()!));
  }
  return shares;
}
