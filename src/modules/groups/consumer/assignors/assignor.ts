/** Assignors are pure functions. Members and topics are numbers, which are their positions in these lists. */
export interface AssignmentTask {
  /** In the order of their member ids. `topics` is ascending, and equal lists are the same object. */
  readonly members: readonly { readonly instanceId: string | null; readonly topics: readonly number[] }[];
  /** For each topic and partition, the member that had it in its last target and still subscribes, or NOBODY. */
  readonly owners: readonly Int32Array[];
}

export const NOBODY = -1;

/** Gives every partition in `owners` to one subscriber. Every topic has a subscriber. */
export type Assignor = (task: AssignmentTask) => void;

/** The ascending subscribers of each topic, or those in the given order. */
export function subscribersOf(
  { members, owners }: AssignmentTask,
  order: Iterable<number> = members.keys(),
): number[][] {
  if (hasOneSubscription(members)) return new Array<number[]>(owners.length).fill([...order]);
  const subscribers = owners.map((): number[] => []);
  for (const member of order) for (const topic of members[member]!.topics) subscribers[topic]!.push(member);
  return subscribers;
}

export function hasOneSubscription(members: AssignmentTask['members']): boolean {
  return members.every(({ topics }) => topics === members[0]!.topics);
}
