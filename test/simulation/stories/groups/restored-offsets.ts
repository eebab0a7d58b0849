/** A deleted topic is restored while a broker crashes. From the moment that it exists, its group has its offset. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { offsetCommitApi } from '../../../../src/kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../../../src/kafka-protocol/messages/offset-fetch.ts';
import { Violation } from '../../raft-oracle.ts';
import { askRestore, formBackedUpCluster } from '../backed-up-stage.ts';

const TOPIC = 'orders';
const groupId = 'billing';
const STEP_MS = 60_000;

export async function restoredOffsets(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed);
  const { client, nodes, random, time } = cluster;
  const commit = async (): Promise<true | undefined> => {
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }];
    const body = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics };
    client.switchBroker();
    const response = await client.ask(offsetCommitApi, 6, body, STEP_MS);
    return response?.topics[0]?.partitions[0]?.errorCode === ErrorCode.NONE || undefined;
  };
  const fetch = async (): Promise<number | undefined> => {
    client.switchBroker();
    const body = { groupId, topics: [{ name: TOPIC, partitionIndexes: [0] }] };
    const response = await client.ask(offsetFetchApi, 5, body, STEP_MS);
    return response?.errorCode === ErrorCode.NONE ? response.topics[0]!.partitions[0]!.committedOffset : undefined;
  };
  await cluster.createTopic(TOPIC);
  for (const value of ['read', 'unread'])
    await cluster.append(TOPIC, Buffer.from(value), STEP_MS, 'No record is stored');
  await cluster.retry(() => client.coordinatorOf(groupId), STEP_MS, 'There is no coordinator');
  await cluster.retry(commit, STEP_MS, 'The offset is not committed');
  await time.runFor(3_000);
  await cluster.deleteTopic(TOPIC);

  const victim = random.pick(nodes);
  const crashMs = random.below(300);
  time.after(crashMs, () => victim.crash(random, true));
  time.after(crashMs + 1_000, () => victim.start());
  // The command rejects a restore while a broker does not respond to its check.
  await askRestore(cluster, 'startTopic', { topic: TOPIC }).catch(async () => {
    await time.runFor(5_000);
    await askRestore(cluster, 'startTopic', { topic: TOPIC });
  });
  const found = await cluster.retry(fetch, STEP_MS, 'The offset cannot be read');
  if (found !== 1) throw new Violation(`The group has offset ${found} in the restored topic`);
}
