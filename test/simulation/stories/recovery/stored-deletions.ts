/** What `flotilla recover --from-files` would know of deletions after a power loss, a replay and a graceful stop. */
import { type Deletions, readDeletions } from '../../../../src/broker/salvage/deletions-file.ts';
import { deleteRecords } from '../../../../src/client/topics.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { StoryCluster } from '../story-cluster.ts';
import { clientOf, expectSame, TOPIC, write } from './recovery-stage.ts';

export async function storedDeletions(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, time, random } = cluster;
  const trim = (offset: number): Promise<unknown> =>
    cluster.step(deleteRecords(clientOf(cluster), [{ topic: TOPIC, partition: 0, offset }]));
  const powerOff = (): void => {
    for (const node of nodes) node.crash(random, true);
  };
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await write(cluster, 'order', 5);
  const leader = cluster.leaderOf(TOPIC)!;
  await trim(2);
  powerOff();
  expectSame('The acknowledged log start', await cluster.step(startsOn([leader])), [2]);

  leader.start();
  await time.runFor(5_000);
  leader.crash(random, true);
  expectSame('The log start without a quorum', await cluster.step(startsOn([leader])), [2]);

  await cluster.form();
  await time.runFor(3_000);
  await trim(3);
  await time.runFor(3_000);
  powerOff();
  expectSame('The log starts', await cluster.step(startsOn(nodes)), [3, 3, 3]);

  await cluster.form();
  await time.runFor(3_000);
  await trim(4);
  await time.runFor(500);
  await cluster.step(Promise.all(nodes.map((node) => node.stop())));
  expectSame('The log starts after a stop', await cluster.step(startsOn(nodes)), [4, 4, 4]);

  await cluster.form();
  await time.runFor(3_000);
  await cluster.deleteTopic(TOPIC);
  await time.runFor(2_000);
  powerOff();
  for (const node of nodes)
    expectSame('The deleted topics', (await cluster.step(deletionsOn(node))).deletedTopicIds.length, 1);
}

async function startsOn(nodes: readonly SimulatedNode[]): Promise<number[]> {
  return (await Promise.all(nodes.map(deletionsOn))).flatMap(({ logStarts }) => logStarts.map(({ offset }) => offset));
}

async function deletionsOn({ disk }: SimulatedNode): Promise<Deletions> {
  const deletions = await readDeletions(disk.mount());
  disk.kill(disk.random);
  return deletions;
}
