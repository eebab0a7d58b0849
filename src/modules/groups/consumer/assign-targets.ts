/** Computes the target of every member from the subscriptions and the cluster's topics. */
import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { AssignorName } from '../../../broker/config/group-properties.ts';
import { assert } from '../../../std/assert.ts';
import { assignRange } from './assignors/assign-range.ts';
import { assignUniform } from './assignors/assign-uniform.ts';
import { type Assignor, NOBODY } from './assignors/assignor.ts';
import { type AssignedTopic, type ConsumerMember, type Partitions, STATIC_LEAVE_EPOCH } from './consumer-state.ts';
import type { GroupDraft, Subscription } from './group-draft.ts';
import { splitGrants } from './reconcile.ts';

const ASSIGNORS: Readonly<Record<AssignorName, Assignor>> = { uniform: assignUniform, range: assignRange };

type Topics = ReadonlyMap<string, AssignedTopic>;

/** Returns whether the group needed new targets. */
export function assignTargets(
  draft: GroupDraft,
  image: Pick<MetadataImage, 'topics' | 'appliedIndex'>,
  assignors: readonly AssignorName[],
): boolean {
  const topics = subscribedTopics(draft, image);
  const hasSameTopics = isSameTopics(topics, draft.header.topics);
  if (draft.header.epoch === draft.header.assignmentEpoch) {
    if (hasSameTopics) return false;
    draft.raiseEpoch();
  }
  const members = [...draft.members.keys()].sort().map((memberId) => draft.members.get(memberId)!);
  const assignor = preferredAssignor(members, assignors);
  computeTargets(draft, members, topics, ASSIGNORS[assignor]).forEach((target, at) => {
    const member = members[at]!;
    if (!isSamePartitions(target, member.target)) draft.put(withTarget(member, target));
  });
  draft.header = {
    ...draft.header,
    assignmentEpoch: draft.header.epoch,
    assignor,
    metadataIndex: image.appliedIndex,
    topics: hasSameTopics ? draft.header.topics : topics,
  };
  return true;
}

/** In the order of their ids. */
function subscribedTopics(draft: GroupDraft, image: Pick<MetadataImage, 'topics'>): Topics {
  const names = new Set<string>();
  for (const subscription of draft.subscriptions())
    for (const name of draft.topicNamesOf(subscription)) names.add(name);
  const found = [...names].flatMap((name) => image.topics.get(name) ?? []);
  found.sort((a, b) => (a.topicId < b.topicId ? -1 : 1));
  return new Map(found.map(({ topicId, name, partitions }) => [topicId, { name, partitionCount: partitions.length }]));
}

/** The assignor that most members ask for, or else the first. */
function preferredAssignor(members: readonly ConsumerMember[], assignors: readonly AssignorName[]): AssignorName {
  const votesFor = (name: string): number => members.filter(({ profile }) => profile.assignor === name).length;
  const [winner] = [...assignors].sort().sort((a, b) => votesFor(b) - votesFor(a));
  return votesFor(winner!) > 0 ? winner! : assignors[0]!;
}

function computeTargets(
  draft: GroupDraft,
  members: readonly ConsumerMember[],
  topics: Topics,
  assign: Assignor,
): Partitions[] {
  const topicIds = [...topics.keys()];
  const numberOf = new Map(topicIds.map((topicId, number) => [topicId, number]));
  const subscribed = topicNumbers(draft, topics);
  const owners = Array.from(topics.values(), ({ partitionCount }) => new Int32Array(partitionCount).fill(NOBODY));
  const tasks = members.map(({ memberId, profile, target }, member) => {
    const { list, set } = subscribed.get(draft.subscriptionOf(memberId)!)!;
    target.forEach((partitions, topicId) => {
      const topic = numberOf.get(topicId);
      // A typed array ignores a partition beyond its end, which a recovery can leave in a target.
      if (topic !== undefined && set.has(topic)) for (const partition of partitions) owners[topic]![partition] = member;
    });
    return { instanceId: profile.instanceId, topics: list };
  });
  if (owners.length > 0) assign({ members: tasks, owners });
  const targets = members.map(() => new Map<string, number[]>());
  owners.forEach((partitions, topic) => {
    const topicId = topicIds[topic]!;
    for (let partition = 0; partition < partitions.length; partition++) {
      const target = targets[partitions[partition]!];
      assert(target !== undefined, 'The assignor left a partition without a member');
      if (target.get(topicId)?.push(partition) === undefined) target.set(topicId, [partition]);
    }
  });
  return targets;
}

interface TopicNumbers {
  readonly list: readonly number[];
  readonly set: ReadonlySet<number>;
}

/** Subscriptions that cover the same topics get the same object. */
function topicNumbers(draft: GroupDraft, topics: Topics): Map<Subscription, TopicNumbers> {
  const numberOf = new Map(Array.from(topics.values(), ({ name }, number) => [name, number]));
  const distinct = new Map<string, TopicNumbers>();
  const result = new Map<Subscription, TopicNumbers>();
  for (const subscription of draft.subscriptions()) {
    const set = new Set(draft.topicNamesOf(subscription).flatMap((name) => numberOf.get(name) ?? []));
    const list = [...set].sort((a, b) => a - b);
    const key = list.join();
    if (!distinct.has(key)) distinct.set(key, { list, set });
    result.set(subscription, distinct.get(key)!);
  }
  return result;
}

/** A static member that has left consumes nothing, so other members need not wait for it to revoke partitions. */
export function withTarget(member: ConsumerMember, target: Partitions): ConsumerMember {
  const { memberId, profile, current } = member;
  if (current.epoch !== STATIC_LEAVE_EPOCH) return { memberId, profile, target, current };
  return { memberId, profile, target, current: { ...current, assigned: splitGrants(current.assigned, target).kept } };
}

function isSameTopics(a: Topics, b: Topics): boolean {
  return a.size === b.size && [...a].every(([id, { partitionCount }]) => b.get(id)?.partitionCount === partitionCount);
}

function isSamePartitions(a: Partitions, b: Partitions): boolean {
  if (a.size !== b.size) return false;
  for (const [topicId, partitions] of a) {
    const other = b.get(topicId);
    if (other?.length !== partitions.length || partitions.some((each, at) => each !== other[at])) return false;
  }
  return true;
}
