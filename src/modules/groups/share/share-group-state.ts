/** The durable state of a share group at its coordinator. Its progress is kept by the partitions that it reads. */
import { array, type Fields, int32, int64, string, uuid } from '../../../kafka-protocol/schema.ts';

export interface ShareMember {
  readonly memberId: string;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly subscribedTopicNames: readonly string[];
}

/** Where the group started. A partition that loses the group's state starts there again, and so skips nothing. */
export interface PartitionStart {
  readonly partition: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

/** A topic that a member has subscribed to. It stays until its offsets are deleted. */
export interface SharedTopic {
  readonly topicId: string;
  readonly name: string;
  readonly partitionCount: number;
  /** The count at the first subscription. Later partitions are read from their beginning. */
  readonly firstPartitionCount: number;
  readonly starts: readonly PartitionStart[];
}

export interface ShareGroupState {
  /** Rises whenever the assignment may change. */
  readonly epoch: number;
  /** A member's position decides its assignment. */
  readonly members: readonly ShareMember[];
  readonly topics: readonly SharedTopic[];
}

export interface ShareGroupChange extends Omit<ShareGroupState, 'epoch'> {
  readonly removedMemberIds: readonly string[];
  readonly removedTopicIds: readonly string[];
}

export const NO_SHARE_GROUP: ShareGroupState = { epoch: 0, members: [], topics: [] };
export const NO_CHANGE: ShareGroupChange = { members: [], topics: [], removedMemberIds: [], removedTopicIds: [] };

const contents = {
  members: array('0+', {
    memberId: string('0+'),
    rackId: string('0+', { nullable: '0+' }),
    clientId: string('0+'),
    clientHost: string('0+'),
    subscribedTopicNames: array('0+', 'string'),
  }),
  topics: array('0+', {
    topicId: uuid('0+'),
    name: string('0+'),
    partitionCount: int32('0+'),
    firstPartitionCount: int32('0+'),
    starts: array('0+', { partition: int32('0+'), offset: int64('0+'), leaderEpoch: int32('0+') }),
  }),
} satisfies Fields;
export const shareGroupFields = { epoch: int32('0+'), ...contents } satisfies Fields;
export const shareChangeFields = {
  ...contents,
  removedMemberIds: array('0+', 'string'),
  removedTopicIds: array('0+', 'string'),
} satisfies Fields;

export function changeShareGroup(group: ShareGroupState, change: ShareGroupChange): ShareGroupState {
  const members = [...new Map([...group.members, ...change.members].map((each) => [each.memberId, each])).values()];
  for (const id of change.removedMemberIds) {
    const position = members.findIndex(({ memberId }) => memberId === id);
    if (position === -1) continue;
    // The last member takes the free position, so that all others keep theirs.
    members[position] = members.at(-1)!;
    members.pop();
  }
  const topics = new Map(group.topics.map((topic) => [topic.topicId, topic]));
  const isReassigned =
    change.members.length + change.removedMemberIds.length + change.removedTopicIds.length > 0 ||
    change.topics.some(({ topicId, partitionCount }) => partitionCount > (topics.get(topicId)?.partitionCount ?? 0));
  for (const topic of change.topics) topics.set(topic.topicId, merged(topics.get(topic.topicId) ?? topic, topic));
  for (const topicId of change.removedTopicIds) topics.delete(topicId);
  return { epoch: group.epoch + (isReassigned ? 1 : 0), members, topics: [...topics.values()] };
}

/** A partition keeps the start that was recorded first. */
function merged(known: SharedTopic, topic: SharedTopic): SharedTopic {
  const started = new Set(known.starts.map(({ partition }) => partition));
  return {
    ...known,
    partitionCount: Math.max(known.partitionCount, topic.partitionCount),
    starts: [...known.starts, ...topic.starts.filter(({ partition }) => !started.has(partition))],
  };
}
