/** Races between transactional offset commits and the end of their transaction. */

import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { joinGroupApi } from '../../../src/kafka-protocol/messages/join-group.ts';
import { leaveGroupApi } from '../../../src/kafka-protocol/messages/leave-group.ts';
import { offsetCommitApi } from '../../../src/kafka-protocol/messages/offset-commit.ts';
import { syncGroupApi } from '../../../src/kafka-protocol/messages/sync-group.ts';
import { JOIN_SERVICE } from '../../../src/modules/transactions/transaction-messages.ts';
import { playScenes, type TransactionScene } from './transaction-scene.ts';

export function pendingPositions(seed: number): Promise<void> {
  return playScenes(seed, { aborted, afterRecord, overtaken, latePosition, formerMember });
}

async function aborted(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer();
  await scene.expect('An offset', producer.commitPosition({ groupId: scene.name, offset: 1 }));
  await scene.abort(producer);
  await scene.expectPosition(0);
}

/** The record teaches the client the topic's id, by which a producer of Kafka 4.4 then names it. */
async function afterRecord(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer();
  await scene.write(producer, 1);
  await scene.expect('An offset', producer.commitPosition({ groupId: scene.name, offset: 1 }));
  await scene.commit(producer);
  await scene.expectPosition(1);
}

async function overtaken(scene: TransactionScene): Promise<void> {
  const { name } = scene;
  const producer = await scene.producer();
  await scene.expect('An offset', producer.commitPosition({ groupId: name, offset: 1 }));
  const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset: 2, committedMetadata: '2' }] }];
  const coordinator = await scene.connect(CONSUMER_OFFSETS_TOPIC);
  await coordinator.request(offsetCommitApi, 6, { groupId: name, generationIdOrMemberEpoch: -1, memberId: '', topics });
  await scene.commit(producer);
  await scene.expectPosition(2);
}

async function latePosition(scene: TransactionScene): Promise<void> {
  const groupId = scene.name;
  const producer = await scene.producer();
  const givenUp = await scene.connect(CONSUMER_OFFSETS_TOPIC);
  for (const offset of [1, 2]) await scene.expect('An offset', producer.commitPosition({ groupId, offset }));
  await producer
    .positionAttempt({ groupId, offset: 1 })(givenUp)
    .catch(() => undefined);
  await scene.commit(producer);
  await scene.expectPosition(2);
}

/** The member leaves the group after its offsets arrive and before they are written. */
async function formerMember(scene: TransactionScene): Promise<void> {
  const groupId = scene.name;
  const producer = await scene.producer();
  const coordinator = await scene.connect(CONSUMER_OFFSETS_TOPIC);
  const protocols = [{ name: 'range', metadata: new Uint8Array(0) }];
  const join = { groupId, sessionTimeoutMs: 30_000, memberId: '', protocolType: 'story', protocols };
  const { memberId, generationId } = await coordinator.request(joinGroupApi, 0, join);
  const member = { memberId, generationId };
  await coordinator.request(syncGroupApi, 0, { groupId, ...member, assignments: [] });
  await scene.expect('The offset of a member', producer.commitPosition({ groupId, offset: 1, member }));
  await scene.commit(producer);
  const release = scene.hold(JOIN_SERVICE, 'answers');
  const committed = producer.commitPosition({ groupId, offset: 2, member });
  await scene.pause();
  await coordinator.request(leaveGroupApi, 0, { groupId, memberId });
  await scene.pause().then(release);
  await scene.expect('The offset of a former member', committed, ErrorCode.UNKNOWN_MEMBER_ID);
  await scene.commit(producer);
  await scene.expectPosition(1);
}
