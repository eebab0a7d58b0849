/**
 * Broker 4 joins and gets a topic while broker 1 is away. Then brokers 2 and 3 are lost. With odd seeds broker 4 runs,
 * and the recovery must keep its topic. With even seeds it returns after the recovery, and must stop.
 */
import { METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { imageOf } from '../cluster/node-image.ts';
import { recover } from '../cluster/recovery-operator.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;

export async function lateJoiner(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  cluster.stepMs = STEP_MS;
  const { time, random, oracle } = cluster;
  await cluster.form();
  const [survivor, ...lost] = cluster.nodes;
  await time.runFor(1_000);
  await cluster.step(survivor!.stop());
  const joiner = await cluster.join();
  await cluster.createTopic(TOPIC, [], [joiner.brokerId]);
  await cluster.append(TOPIC, Buffer.from('kept'), STEP_MS, 'A record is not acknowledged');
  await time.runFor(3_000);
  const isRunning = seed % 2 === 1;
  if (!isRunning) await cluster.step(joiner.stop());
  for (const node of lost) node.crash(random, true);
  survivor!.start();
  await time.runFor(10_000);
  if (!isRunning) oracle.rewound(METADATA_GROUP_ID, survivor!.driver!.get(METADATA_GROUP_ID)!.lastIndex, 0);
  await cluster.step(recover(cluster.client, [2, 3]));
  await time.runFor(3_000);

  if (isRunning) {
    if (!imageOf(survivor!)!.topics.has(TOPIC)) throw new Violation('The recovery loses the topic of a running broker');
    return;
  }
  let hasStopped = false;
  cluster.onFailed = (node, error) => {
    hasStopped = node === joiner && `${error}`.includes('before broker 4 joined');
    return hasStopped;
  };
  joiner.start();
  await cluster.until(() => hasStopped, STEP_MS, 'A broker that the cluster does not know keeps running');
}
