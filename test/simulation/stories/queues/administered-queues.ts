/** An operator resets and deletes a share group, and adds partitions to its topic. */
import { isController } from '../../../../src/broker/cluster/cluster.ts';
import { alterConfigs } from '../../../../src/client/configs.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { deleteGroupsApi } from '../../../../src/kafka-protocol/messages/delete-groups.ts';
import {
  alterShareGroupOffsetsApi,
  deleteShareGroupOffsetsApi,
} from '../../../../src/kafka-protocol/messages/share-group-offsets.ts';
import { imageOf, newestImage } from '../../cluster/node-image.ts';
import { DEAD_LETTERS, QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { clientOf, expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { ENABLED, JOBS, QueueStage } from './queue-stage.ts';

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

/** The worker's first broker has a stalled disk, and so has not learned of the operator's configs. */
export async function workerKeepsGroupConfigs(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, time, client } = cluster;
  await cluster.form();
  await cluster.createTopic(JOBS);
  await cluster.createTopic(DEAD_LETTERS, [ENABLED]);
  const stalled = nodes.slice(1).find(({ driver }) => !isController(driver!))!;
  stalled.stalledUntilMs = time.now + 8_000;
  const chosen = { 'share.auto.offset.reset': 'latest', 'errors.deadletterqueue.topic.name': DEAD_LETTERS };
  const changes = Object.entries(chosen).map(([name, value]) => ({ name, value }));
  await cluster.step(alterConfigs(clientOf(cluster), { kind: 'group', name: QUEUE_GROUP }, changes));
  expectSame('What the stalled broker knows', imageOf(stalled)!.groupConfigs.has(QUEUE_GROUP), false);

  const process = new WorkerProcess({ ...client.options, bootstrap: [stalled.port] });
  await cluster.step(process.start({ topic: JOBS }, async () => undefined));
  await time.runFor(10_000);
  const configs = newestImage(nodes)!.groupConfigs.get(QUEUE_GROUP)!;
  for (const { name, value } of changes) expectSame(name, configs.get(name), value);
}
