/** A partition is reassigned to two of its three replicas, one of them dead. Writes and a cancellation must work. */
import { MovingTopic } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

export async function movedOntoAbsent(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, random, time } = cluster;
  await cluster.form();
  const topic = await MovingTopic.create(cluster, [[1, 2, 3]]);
  nodes[2]!.crash(random, true);
  await time.runFor(2_000);
  await topic.move([random.pick([1, 2]), 3]);
  await time.runFor(2_000);
  await topic.expectProgress('A move onto a dead broker stops the partition');
  await topic.move(null);
  await topic.expectRest('A cancelled reassignment continues');
  await topic.expectWhole();
}
