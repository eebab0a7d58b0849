import { offsetForLeaderEpochApi } from '../../../../src/kafka-protocol/messages/offset-for-leader-epoch.ts';
import { shareGroupHeartbeatApi } from '../../../../src/kafka-protocol/messages/share-group-heartbeat.ts';
import { QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { JOBS, QueueStage, RULES, STEP_MS } from './queue-stage.ts';

/** A topic is recreated between two heartbeats. Its consumers must not take the new one for the old. */
export async function recreatedQueue(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const stage = await new QueueStage(cluster).open(RULES, {});
  await stage.add(10);
  const leaderEpoch = cluster.replicaOf(stage.leader, JOBS)!.currentTerm;
  await cluster.deleteTopic(JOBS);
  await cluster.createTopic(JOBS);
  await stage.add(3);

  const heartbeat = { groupId: QUEUE_GROUP, memberId: 'member', memberEpoch: 1, subscribedTopicNames: null };
  const { assignment } = await stage.askCoordinator(shareGroupHeartbeatApi, heartbeat);
  const assigned = assignment?.topicPartitions.map(({ topicId }) => topicId);
  expectSame('The assigned topics', assigned, [stage.source().topicId]);

  const connection = (await cluster.step(cluster.client.connect(stage.leader.port)))!;
  const topics = [{ topic: JOBS, partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch }] }];
  const response = await cluster.step(connection.request(offsetForLeaderEpochApi, 2, { topics }, STEP_MS));
  expectSame("The end of the old topic's epoch", response?.topics[0]?.partitions[0]?.endOffset, 0);
}
