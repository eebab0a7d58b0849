/** A second broker with a copied node.id starts again and again while the right one is down. */
import { StoryCluster } from './story-cluster.ts';

const DOWN_SECONDS = 20;

export async function copiedNodeId(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.createTopic('orders');
  const node = cluster.random.pick(cluster.nodes);
  node.crash(cluster.random, false);
  const copy = cluster.copyOf(node);
  for (let second = 0; second < DOWN_SECONDS; second++) {
    if (!copy.isRunning) copy.start();
    await cluster.step(cluster.client.sleep(1_000));
  }
  copy.stop();
  node.start();
  await cluster.moveLeader('orders', node);
}
