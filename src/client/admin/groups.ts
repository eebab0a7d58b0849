import { consumerProtocolAssignment, decodeVersioned } from '../../kafka-protocol/coordinator-records.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { consumerGroupDescribeApi } from '../../kafka-protocol/messages/consumer-group-describe.ts';
import { deleteGroupsApi } from '../../kafka-protocol/messages/delete-groups.ts';
import { describeGroupsApi } from '../../kafka-protocol/messages/describe-groups.ts';
import { leaveGroupApi } from '../../kafka-protocol/messages/leave-group.ts';
import { listGroupsApi } from '../../kafka-protocol/messages/list-groups.ts';
import { type DescribedShareGroup, shareGroupDescribeApi } from '../../kafka-protocol/messages/share-group-describe.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import { type KafkaClient, UnsupportedApiError } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';
import { byName, type TopicPartition } from '../topic-partition.ts';
import { expectListed, listingCode, type OnPartial } from './partial-list.ts';

export interface ListedGroup {
  readonly group: string;
  readonly state: string;
  readonly protocol: string;
  /** `classic`, `consumer` for KIP-848, or `share`. */
  readonly type: string;
}

export interface GroupMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly partitions: readonly TopicPartition[];
  /** In a KIP-848 group, the partitions that the member is moving towards. */
  readonly target?: readonly TopicPartition[];
}

export interface DescribedGroup {
  readonly group: string;
  readonly type: 'classic' | 'consumer' | 'share';
  /** `Dead` if there is no such group of any of these types. */
  readonly state: string;
  readonly protocolType: string;
  /** The assignor. */
  readonly protocolData: string;
  readonly members: readonly GroupMember[];
}

const NO_SHARE_GROUP: ReadonlySet<number> = new Set([
  ErrorCode.GROUP_ID_NOT_FOUND,
  ErrorCode.INVALID_GROUP_ID,
  ErrorCode.UNSUPPORTED_VERSION,
]);

export async function listGroups(client: KafkaClient, onPartial?: OnPartial): Promise<ListedGroup[]> {
  const { brokers } = await client.metadata([]);
  const lists = await Promise.all(brokers.map(({ nodeId }) => listGroupsOf(client, nodeId, onPartial)));
  const distinct = new Map(lists.flat().map((listed) => [listed.group, listed]));
  return [...distinct.values()].sort((a, b) => (a.group < b.group ? -1 : 1));
}

/** The groups that a broker coordinates. */
export async function listGroupsOf(client: KafkaClient, broker: number, onPartial?: OnPartial): Promise<ListedGroup[]> {
  const listed = await client.askBroker(broker, {
    api: listGroupsApi,
    body: {},
    codeOf: ({ errorCode }) => listingCode(errorCode, onPartial),
  });
  expectListed('List of groups', listed.errorCode, onPartial);
  return listed.groups.map((each) => ({
    group: each.groupId,
    state: each.groupState,
    protocol: each.protocolType,
    type: each.groupType || 'classic',
  }));
}

export async function describeGroup(client: KafkaClient, group: string): Promise<DescribedGroup> {
  const described = (await describeConsumerGroup(client, group)) ?? (await describeClassicGroup(client, group));
  return described.state === 'Dead' ? ((await describeShareGroup(client, group)) ?? described) : described;
}

async function describeShareGroup(client: KafkaClient, group: string): Promise<DescribedGroup | undefined> {
  const response = await client
    .askCoordinator(group, {
      api: shareGroupDescribeApi,
      body: { groupIds: [group] },
      codeOf: ({ groups }) => groups[0]?.errorCode,
    })
    .catch(unlessUnsupported);
  const described = response?.groups[0];
  if (described === undefined || NO_SHARE_GROUP.has(described.errorCode)) return undefined;
  expectNone(`Group ${group}`, described.errorCode, described.errorMessage);
  return {
    group,
    type: 'share',
    state: described.groupState,
    protocolType: 'share',
    protocolData: described.assignorName,
    members: described.members.map(({ memberId, clientId, clientHost, assignment }) => {
      return { memberId, groupInstanceId: null, clientId, clientHost, partitions: listOf(assignment) };
    }),
  };
}

function unlessUnsupported(error: unknown): undefined {
  if (!(error instanceof UnsupportedApiError)) throw error;
}

function listOf({ topicPartitions }: DescribedShareGroup['members'][number]['assignment']): TopicPartition[] {
  return topicPartitions
    .flatMap(({ topicName: topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
    .sort(byName);
}

/** Undefined for any other group, and if the cluster does not tell. */
async function describeConsumerGroup(client: KafkaClient, group: string): Promise<DescribedGroup | undefined> {
  const response = await client
    .askCoordinator(group, {
      api: consumerGroupDescribeApi,
      body: { groupIds: [group] },
      codeOf: ({ groups }) => groups[0]?.errorCode,
    })
    .catch(unlessUnsupported);
  const described = response?.groups[0];
  if (described?.errorCode !== ErrorCode.NONE) return undefined;
  return {
    group,
    type: 'consumer',
    state: described.groupState,
    protocolType: 'consumer',
    protocolData: described.assignorName,
    members: described.members.map(({ memberId, instanceId, clientId, clientHost, assignment, targetAssignment }) => ({
      memberId,
      groupInstanceId: instanceId,
      clientId,
      clientHost,
      partitions: listOf(assignment),
      target: listOf(targetAssignment),
    })),
  };
}

async function describeClassicGroup(client: KafkaClient, group: string): Promise<DescribedGroup> {
  const { groups } = await client.askCoordinator(group, {
    api: describeGroupsApi,
    body: { groups: [group], includeAuthorizedOperations: false },
    // Later versions return an error for an unknown group.
    maxVersion: 5,
    codeOf: (response) => response.groups[0]?.errorCode,
  });
  const { errorCode, groupState, protocolType, protocolData, members } = groups[0]!;
  expectNone(`Group ${group}`, errorCode);
  return {
    group,
    type: 'classic',
    state: groupState,
    protocolType,
    protocolData,
    members: members.map(({ memberId, groupInstanceId, clientId, clientHost, memberAssignment }) => ({
      memberId,
      groupInstanceId,
      clientId,
      clientHost,
      partitions: protocolType === 'consumer' ? assignedPartitions(memberAssignment) : [],
    })),
  };
}

export async function deleteGroup(client: KafkaClient, group: string): Promise<void> {
  const { results } = await client.askCoordinator(group, {
    api: deleteGroupsApi,
    body: { groupsNames: [group] },
    codeOf: (response) => response.results[0]?.errorCode,
  });
  expectNone(`Group ${group}`, results[0]?.errorCode ?? ErrorCode.NONE);
}

/** Members that still run rejoin. Those that have already left are ignored. */
export async function removeMembers(
  client: KafkaClient,
  group: string,
  members: readonly GroupMember[],
): Promise<void> {
  if (members.length === 0) return;
  const { errorCode } = await client.askCoordinator(group, {
    api: leaveGroupApi,
    body: { groupId: group, members: members.map(({ memberId, groupInstanceId }) => ({ memberId, groupInstanceId })) },
    codeOf: (response) => response.errorCode,
  });
  expectNone(`The members of group ${group}`, errorCode);
}

/** An assignment is empty during a rebalance, and may be malformed because clients write it. */
export function assignedPartitions(assignment: Uint8Array): TopicPartition[] {
  try {
    return decodeVersioned(consumerProtocolAssignment, assignment)
      .assignedPartitions.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
      .sort(byName);
  } catch (error) {
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}
