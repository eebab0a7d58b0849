/** Share groups with a member, and with records in every state. */
import { alterConfigs } from '../../src/client/configs.ts';
import { expectNone } from '../../src/client/request-error.ts';
import { shareGroupDescribeApi } from '../../src/kafka-protocol/messages/share-group-describe.ts';
import {
  alterShareGroupOffsetsApi,
  deleteShareGroupOffsetsApi,
} from '../../src/kafka-protocol/messages/share-group-offsets.ts';
import { ShareAdmin, ShareMember } from '../support/clients/share-member.ts';
import { ask } from './known-data.ts';

const GROUPS = { first: 'workers-first', last: 'workers-last' };
const TOPIC = 'kept';

export interface ShareGroupData {
  readonly groups: unknown;
  readonly progress: unknown;
}

export async function writeShareGroup(port: number, part: keyof typeof GROUPS): Promise<void> {
  const groupId = GROUPS[part];
  const admin = new ShareAdmin([`127.0.0.1:${port}`], groupId);
  const member = new ShareMember(admin, 'worker', TOPIC);
  await admin.configure({
    'share.auto.offset.reset': 'earliest',
    'share.delivery.count.limit': 2,
    'share.session.timeout.ms': 600_000,
    'errors.deadletterqueue.topic.name': 'dlq.missing',
  });
  const topics = [{ topicName: TOPIC, partitions: [{ partitionIndex: 0, startOffset: 1 }] }];
  await ask(port, alterShareGroupOffsetsApi, 0, { groupId, topics });
  await ask(port, deleteShareGroupOffsetsApi, 0, { groupId, topics });
  await member.heartbeat(0);
  await member.fetch(6);
  await member.acknowledge(['accept', 0], ['release', 1], ['accept', 2], ['reject', 3], ['gap', 4]);
  await member.fetch(1);
  const errorCode = await member.acknowledge(['release', 1], ['release', 5]);
  if (errorCode !== 0) throw new Error(`Share group ${groupId}: error ${errorCode}`);
  for (const { client } of [admin, member]) client.close();
}

/** Leaves one record leased, one dead with its reason, and one handed back. */
export async function writeLeases(port: number, part: keyof typeof GROUPS): Promise<void> {
  const admin = new ShareAdmin([`127.0.0.1:${port}`], GROUPS[part]);
  // Its connection stays open until the broker ends, or the lease would end too.
  const member = new ShareMember(admin, 'worker', TOPIC);
  await admin.configure({ 'share.record.lock.duration.ms': 3_600_000 });
  await alterConfigs(admin.client, { kind: 'topic', name: TOPIC }, [{ name: 'retention.unfinished.ms', value: '1' }]);
  await member.heartbeat(0);
  await member.fetch(3, { worker: { takesLeases: true, takesSuspect: false } });
  member.failure = { reason: 'The mailbox is full', delayMs: 0, isAttempt: false };
  expectNone(admin.groupId, await member.acknowledge(['reject', 6], ['release', 7]));
  admin.client.close();
}

export async function readShareGroups(port: number): Promise<ShareGroupData> {
  const groupIds = Object.values(GROUPS);
  const progress = [];
  for (const groupId of groupIds) {
    const admin = new ShareAdmin([`127.0.0.1:${port}`], groupId);
    const partitions = await admin.offsets().finally(() => admin.client.close());
    progress.push(partitions.map(({ startOffset, counts }) => ({ startOffset, counts })));
  }
  return { groups: (await ask(port, shareGroupDescribeApi, 1, { groupIds })).groups, progress };
}
