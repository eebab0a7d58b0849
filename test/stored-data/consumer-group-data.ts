/** KIP-848 groups in the middle of a rebalance, with every kind of member, and with configs of their own. */
import { consumerProtocolSubscription, encodeVersioned } from '../../src/kafka-protocol/coordinator-records.ts';
import { consumerGroupDescribeApi } from '../../src/kafka-protocol/messages/consumer-group-describe.ts';
import { consumerGroupHeartbeatApi } from '../../src/kafka-protocol/messages/consumer-group-heartbeat.ts';
import { describeConfigsApi } from '../../src/kafka-protocol/messages/describe-configs.ts';
import { incrementalAlterConfigsApi } from '../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { joinGroupApi } from '../../src/kafka-protocol/messages/join-group.ts';
import { offsetCommitApi } from '../../src/kafka-protocol/messages/offset-commit.ts';
import { ask } from './known-data.ts';

const GROUP_RESOURCE = 32;
const GROUPS = { first: 'consumers-first', last: 'consumers-last' };
const TOPICS = ['compacted', 'kept', 'tiered'];
const CONFIGS = { 'consumer.session.timeout.ms': '60000', 'consumer.assignment.interval.ms': '0' };
/** On a busy machine, the members would otherwise expire before the fixture is complete. */
export const LONG_SESSION_MS = 900_000;

export interface ConsumerGroupData {
  readonly configs: unknown;
  readonly groups: readonly { readonly groupState: string }[];
}

export async function writeConsumerGroup(port: number, part: keyof typeof GROUPS): Promise<void> {
  const groupId = GROUPS[part];
  await configure(port, groupId, { ...CONFIGS, 'consumer.session.timeout.ms': `${LONG_SESSION_MS}` });
  const beat = async (memberId: string, memberEpoch: number, fields: object): Promise<number> => {
    const join = memberEpoch === 0 && { rebalanceTimeoutMs: 300_000, topicPartitions: [] };
    const answer = await ask(port, consumerGroupHeartbeatApi, 1, {
      groupId,
      memberId,
      memberEpoch,
      ...join,
      ...fields,
    });
    if (answer.errorCode !== 0) throw new Error(`Member ${memberId}: ${answer.errorMessage}`);
    return answer.memberEpoch;
  };
  const epoch = await beat('revoking', 0, { subscribedTopicNames: TOPICS, rackId: 'rack', serverAssignor: 'uniform' });
  const topics = [{ name: 'kept', partitions: [{ partitionIndex: 0, committedOffset: 3, committedMetadata: part }] }];
  await ask(port, offsetCommitApi, 9, { groupId, memberId: 'revoking', generationIdOrMemberEpoch: epoch, topics });
  await beat('away', 0, { subscribedTopicRegex: 'compacted.*', instanceId: 'instance' });
  await beat('away', -2, { instanceId: 'instance' });
  const metadata = encodeVersioned(consumerProtocolSubscription, { topics: TOPICS }, 1);
  const timeouts = { sessionTimeoutMs: 300_000, rebalanceTimeoutMs: 300_000 };
  const protocols = [{ name: 'range', metadata }];
  await ask(port, joinGroupApi, 3, { groupId, memberId: '', ...timeouts, protocolType: 'consumer', protocols });
  await beat('revoking', epoch, {});
}

export async function shortenSessions(port: number): Promise<void> {
  for (const groupId of Object.values(GROUPS)) await configure(port, groupId, CONFIGS);
}

async function configure(port: number, resourceName: string, values: typeof CONFIGS): Promise<void> {
  const configs = Object.entries(values).map(([name, value]) => ({ name, configOperation: 0, value }));
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName, configs }];
  await ask(port, incrementalAlterConfigsApi, 1, { resources, validateOnly: false });
}

export async function readConsumerGroups(port: number): Promise<ConsumerGroupData> {
  const groupIds = Object.values(GROUPS);
  const configurationKeys = Object.keys(CONFIGS);
  const resources = groupIds.map((resourceName) => ({ resourceType: GROUP_RESOURCE, resourceName, configurationKeys }));
  const { results } = await ask(port, describeConfigsApi, 1, { resources, includeSynonyms: false });
  const { groups } = await ask(port, consumerGroupDescribeApi, 1, { groupIds });
  return {
    configs: results.map(({ configs }) => Object.fromEntries(configs.map(({ name, value }) => [name, value]))),
    groups: groups.map((group) => ({
      ...group,
      members: [...group.members].sort((a, b) => (a.memberId < b.memberId ? -1 : 1)),
    })),
  };
}
