/** A KIP-848 group as ConsumerGroupDescribe, DescribeGroups and ListGroups show it. */
import type { ConsumerGroupDescribeResponse } from '../../../kafka-protocol/messages/consumer-group-describe.ts';
import { CONSUMER_PROTOCOL_TYPE, encodeAssignment, encodeSubscription } from '../consumer-subscription.ts';
import type { ConsumerStateName, GroupDescription } from '../group-requests.ts';
import type { ConsumerState, Partitions } from './consumer-state.ts';
import { isSettled, partitionsOf } from './reconcile.ts';

const MEMBER_TYPE = { classic: 0, consumer: 1 } as const;

export interface TopicNames {
  nameOf(topicId: string): string | undefined;
}

export type ConsumerGroupDescription = ConsumerGroupDescribeResponse['groups'][number];
export type NamedPartitions = { topicId: string; topicName: string; partitions: readonly number[] }[];

export function stateNameOf({ header, members }: ConsumerState): ConsumerStateName {
  if (members.size === 0) return 'Empty';
  if (header.epoch > header.assignmentEpoch) return 'Assigning';
  for (const member of members.values()) if (!isSettled(member, header.assignmentEpoch)) return 'Reconciling';
  return 'Stable';
}

/** Leaves out deleted topics. */
export function namedPartitions(byTopic: Partitions, names: TopicNames): NamedPartitions {
  return [...byTopic].flatMap(([topicId, partitions]) => {
    const topicName = names.nameOf(topicId);
    return topicName === undefined ? [] : [{ topicId, topicName, partitions }];
  });
}

export function describeConsumerGroup(
  groupId: string,
  state: ConsumerState,
  names: TopicNames,
): ConsumerGroupDescription {
  const { epoch, assignmentEpoch, assignor } = state.header;
  return {
    errorCode: 0,
    groupId,
    groupState: stateNameOf(state),
    groupEpoch: epoch,
    assignmentEpoch,
    assignorName: assignor,
    members: Array.from(state.members.values(), ({ memberId, profile, target, current }) => ({
      memberId,
      instanceId: profile.instanceId,
      rackId: profile.rackId,
      memberEpoch: current.epoch,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      subscribedTopicNames: profile.topicNames,
      subscribedTopicRegex: profile.regex,
      assignment: { topicPartitions: namedPartitions(partitionsOf(current.assigned), names) },
      targetAssignment: { topicPartitions: namedPartitions(target, names) },
      memberType: profile.classic === null ? MEMBER_TYPE.consumer : MEMBER_TYPE.classic,
    })),
  };
}

/** Kafka shows such a group as dead in DescribeGroups. This form lets older tools show its members and their lag. */
export function describeAsClassic(groupId: string, state: ConsumerState, names: TopicNames): GroupDescription {
  const name = stateNameOf(state);
  return {
    groupId,
    state: name === 'Assigning' || name === 'Reconciling' ? 'PreparingRebalance' : name,
    protocolType: CONSUMER_PROTOCOL_TYPE,
    protocol: state.header.assignor,
    members: Array.from(state.members.values(), ({ memberId, profile, current }) => ({
      memberId,
      groupInstanceId: profile.instanceId,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      metadata: encodeSubscription(profile.topicNames),
      assignment: encodeAssignment(namedPartitions(partitionsOf(current.assigned), names)),
    })),
  };
}
