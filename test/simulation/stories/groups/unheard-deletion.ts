/** A topic is deleted and created again while a group's coordinator is cut off from the controller. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import { deleteTopicsApi } from '../../../../src/kafka-protocol/messages/delete-topics.ts';
import { offsetCommitApi } from '../../../../src/kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../../../src/kafka-protocol/messages/offset-fetch.ts';
import { METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';

const STEP_MS = 20_000;
const groupId = 'group';

export async function unheardDeletion(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { client, nodes, time } = cluster;
  await cluster.form();
  for (const name of ['kept', 'recreated']) await cluster.createTopic(name);
  await cluster.retry(() => client.coordinatorOf(groupId), STEP_MS, 'There is no coordinator');
  const controller = nodes.find(({ driver }) => driver!.get(METADATA_GROUP_ID)!.isReady)!;
  const coordinator = nodes.find((node) => node !== controller)!;
  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, coordinator);
  const connection = (await cluster.step(client.connect(coordinator.port)))!;
  const commit = async (name: string, committedOffset: number): Promise<boolean> => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }];
    const body = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics };
    const response = await cluster.step(connection.request(offsetCommitApi, 6, body));
    return response.topics[0]!.partitions[0]!.errorCode === ErrorCode.NONE;
  };
  const fetch = async (name: string): Promise<number | undefined> => {
    const response = await cluster.step(
      connection.request(offsetFetchApi, 5, { groupId, topics: [{ name, partitionIndexes: [0] }] }),
    );
    return response.errorCode === ErrorCode.NONE ? response.topics[0]!.partitions[0]!.committedOffset : undefined;
  };
  if (!(await commit('recreated', 100))) throw new Error('The offset is not committed');

  // Another controller would bring the metadata up to date.
  controller.driver!.get(METADATA_GROUP_ID)!.transferLeadership = async () => false;
  cluster.cut(controller, coordinator);
  const admin = (await cluster.step(client.connect(controller.port)))!;
  await cluster.step(admin.request(deleteTopicsApi, 3, { topicNames: ['recreated'], timeoutMs: 5_000 }));
  const topics = [{ name: 'recreated', numPartitions: 1, replicationFactor: 2, assignments: [], configs: [] }];
  await cluster.step(admin.request(createTopicsApi, 4, { topics, timeoutMs: 5_000, validateOnly: false }));
  await time.runFor(3_000);
  if ((await fetch('recreated')) === 100) throw new Violation("The new topic has the old one's offset");
  const expected = (await commit('recreated', 5)) ? 5 : -1;
  if (!(await commit('kept', 7)) || (await fetch('kept')) !== 7) throw new Violation('Another topic is not served');
  cluster.network.heal();
  await time.runFor(3_000);
  const found = await fetch('recreated');
  if (found !== expected) throw new Violation(`The new topic has offset ${found} instead of ${expected}`);
}
