/** DeleteRecords moves the log start into an object in the bucket. The records after it in that object stay. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { deleteRecordsApi } from '../../../src/kafka-protocol/messages/delete-records.ts';
import type { StoryCluster } from './story-cluster.ts';
import { ANSWER_MS, readAll, STEP_MS, TOPIC, writeTieredTopic } from './tiered-topic.ts';

export async function trimmedTieredTopic(seed: number): Promise<void> {
  const { cluster } = await writeTieredTopic(seed);
  const first = cluster.random.between(1, 50);
  // Of two neighbouring offsets, at most one is the first of an object.
  for (const offset of [first, first + 1]) {
    await cluster.retry(() => deleteRecords(cluster, offset), STEP_MS, 'The records are not deleted');
    await cluster.time.runFor(2_000);
    await cluster.settle(readAll(cluster, offset), STEP_MS, 'The records after the new log start cannot be read');
  }
}

async function deleteRecords(cluster: StoryCluster, offset: number): Promise<true | undefined> {
  const leader = cluster.leaderOf(TOPIC);
  const connection = leader && (await cluster.client.connect(leader.port));
  const body = { topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: ANSWER_MS };
  const answer = await connection?.request(deleteRecordsApi, 1, body, ANSWER_MS).finally(() => connection.close());
  return answer?.topics[0]?.partitions[0]?.errorCode === ErrorCode.NONE || undefined;
}
