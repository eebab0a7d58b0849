import { type AssignmentTask, subscribersOf } from './assignor.ts';

/**
 * Kafka's `range`: each subscriber gets consecutive partitions of each topic, so topics of equal size can be joined.
 * Static members come first, by instance id, and so keep their ranges when they restart.
 */
export function assignRange(task: AssignmentTask): void {
  const { members, owners } = task;
  const order = [...members.keys()].sort((a, b) => {
    const left = members[a]!.instanceId;
    const right = members[b]!.instanceId;
    if (left === null || right === null) return Number(left === null) - Number(right === null) || a - b;
    return left < right ? -1 : 1;
  });
  subscribersOf(task, order).forEach((subscribers, topic) => {
    const partitions = owners[topic]!;
    const share = Math.floor(partitions.length / subscribers.length);
    const largerShares = partitions.length % subscribers.length;
    for (let rank = 0, start = 0; start < partitions.length; rank++) {
      const end = start + share + Number(rank < largerShares);
      partitions.fill(subscribers[rank]!, start, end);
      start = end;
    }
  });
}
