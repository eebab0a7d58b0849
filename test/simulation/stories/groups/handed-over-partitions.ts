/** Two members hand partitions back and forth, and requests from before a step arrive after it. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { offsetCommitApi } from '../../../../src/kafka-protocol/messages/offset-commit.ts';
import { FLEET_GROUP } from '../../consumers/consumer-fleet.ts';
import { Violation } from '../../raft-oracle.ts';
import type { StoryCluster } from '../story-cluster.ts';
import { formGroupStage, ScriptedMember } from './group-stage.ts';

export async function handedOverPartitions(seed: number): Promise<void> {
  const cluster = await formGroupStage(seed);
  const [first, second, third] = ['a', 'b', 'c'].map((id) => new ScriptedMember(cluster, id)) as [
    ScriptedMember,
    ScriptedMember,
    ScriptedMember,
  ];
  const abandoned = await first.connect(cluster.leaderOf()!);
  const all = await first.beat();
  const firstEpoch = first.epoch;
  await second.beat();
  const kept = await first.beat();
  const moving = all.find((partition) => !kept.includes(partition))!;
  await first.send(abandoned, [], 0);
  if ((await second.beat()).length > 0)
    throw new Violation('A partition is given away before its owner has revoked it');
  if ((await commit(cluster, first, firstEpoch, moving)) !== ErrorCode.NONE) {
    throw new Violation('A member cannot commit the partition that it is revoking');
  }
  // The partitions return to their owner during the revocation.
  await second.send(await second.connect(cluster.leaderOf()!), [], -1);
  if ((await first.beat(kept)).length < all.length) throw new Violation('A member does not get back what it revoked');
  if ((await third.beat()).length > 0) throw new Violation('A partition that returned to its owner has a second one');
  const again = await first.beat();
  await first.beat(again);
  if (!(await third.beat()).includes(moving)) throw new Violation('A revoked partition is not handed over');
  if ((await commit(cluster, first, firstEpoch, moving)) === ErrorCode.NONE) {
    throw new Violation('A commit of the former owner is accepted');
  }
  if ((await commit(cluster, first, firstEpoch, again[0]!)) !== ErrorCode.NONE) {
    throw new Violation('A commit with an older epoch is rejected, although the member has owned the partition since');
  }
}

async function commit(
  cluster: StoryCluster,
  member: ScriptedMember,
  epoch: number,
  partition: number,
): Promise<number> {
  const connection = await member.connect(cluster.leaderOf()!);
  const partitions = [{ partitionIndex: partition, committedOffset: 1, committedMetadata: null }];
  const { memberId, topicId } = member;
  const body = { groupId: FLEET_GROUP, generationIdOrMemberEpoch: epoch, memberId, topics: [{ topicId, partitions }] };
  const { topics } = await cluster.step(connection.request(offsetCommitApi, 10, body));
  return topics[0]!.partitions[0]!.errorCode;
}
