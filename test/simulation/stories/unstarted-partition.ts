/** A partition's target changes before any of its brokers has seen the partition. It must still get a leader. */
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { append, MOVED, MovingTopic, STEP_MS } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

export async function unstartedPartition(seed: number): Promise<void> {
  for (const change of ['lostDisk', 'move', 'cancelledMove'] as const) await changeBeforeStart(seed, change);
}

async function changeBeforeStart(seed: number, change: 'lostDisk' | 'move' | 'cancelledMove'): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { client, random, time } = cluster;
  await cluster.form();
  const late = [await cluster.join(), await cluster.join()];
  const wiped = await cluster.join();
  for (const node of [...late, wiped]) node.crash(random, false);
  await time.runFor(3_000);
  const assignments = [{ partitionIndex: 0, brokerIds: [wiped, ...late].map(({ brokerId }) => brokerId) }];
  const topics = [{ name: MOVED, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }];
  const create = async () => {
    await client.ask(createTopicsApi, 4, { topics, timeoutMs: 1_000, validateOnly: false });
    client.switchBroker();
    return cluster.groupIdOf(MOVED);
  };
  await cluster.retry(create, STEP_MS, 'The topic is not created');

  const topic = MovingTopic.of(cluster);
  if (change === 'lostDisk') {
    wiped.wipe(random);
    wiped.start();
    await cluster.until(() => topic.placements[0]!.version > 0, STEP_MS, 'The lost replica gets no successor');
  } else {
    await topic.move([1, 2, 3]);
    if (change === 'cancelledMove') await topic.move(null);
    wiped.start();
  }
  for (const node of late) node.start();
  await topic.expectRest(`The partition does not reach its target after ${change}`);
  await append(cluster, 100);
}
