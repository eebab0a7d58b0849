/** An operator resets and deletes a share group, and adds partitions to its topic. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { deleteGroupsApi } from '../../../../src/kafka-protocol/messages/delete-groups.ts';
import {
  alterShareGroupOffsetsApi,
  deleteShareGroupOffsetsApi,
} from '../../../../src/kafka-protocol/messages/share-group-offsets.ts';
import { QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { JOBS, QueueStage } from './queue-stage.ts';

/** A member that has left still holds a lock at the reset. Odd seeds delete the group, and even ones its offsets. */
export async function resetQueue(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster);
  const body = {
    groupId: QUEUE_GROUP,
    topics: [{ topicName: JOBS, partitions: [{ partitionIndex: 0, startOffset: 1 }] }],
  };
  const reset = async (): Promise<number | undefined> => {
    const { errorCode, responses } = await stage.askCoordinator(alterShareGroupOffsetsApi, body);
    return errorCode || responses[0]?.partitions[0]?.errorCode;
  };
  await stage.add(3);
  await stage.work([0, 1], 'accept');
  const late = await stage.newMember();
  const [held] = await stage.take(late, [2]);
  expectSame('The error of a reset with members', await reset(), ErrorCode.NON_EMPTY_GROUP);
  await stage.heartbeat('leave');
  expectSame('The error of the reset', await reset(), ErrorCode.NONE);
  const { errors } = await cluster.step(late.acknowledge([[held!, 'accept']]));
  expectSame('The errors of an acceptance from before the reset', errors, [ErrorCode.INVALID_RECORD_STATE]);
  await stage.failOver();
  await stage.work([1, 2], 'accept');

  const [deleted] =
    seed % 2 === 1
      ? (await stage.askCoordinator(deleteGroupsApi, { groupsNames: [QUEUE_GROUP] })).results
      : (await stage.askCoordinator(deleteShareGroupOffsetsApi, body)).responses;
  expectSame('The error of the deletion', deleted?.errorCode, ErrorCode.NONE);
  // A fetch alone does not bring the group back.
  await stage.takeNothing(await stage.newMember());
  await stage.heartbeat('join');
  await stage.work([0, 1, 2], 'accept');
}

/** A group that starts at `latest` gets the records that reach a new partition before its members do. */
export async function grownQueue(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { start: 'latest' });
  const leader = await stage.addPartition(1);
  expectSame('The assignment', await stage.heartbeat('join'), [0, 1]);
  await stage.take(await stage.newMember(leader), [0], 1);
}
