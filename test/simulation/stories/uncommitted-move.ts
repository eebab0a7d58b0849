/**
 * The old replica of a partition appends the configuration that leaves it out, and the new one never gets that entry.
 * The new one needs the old one's vote from then on, so the old one must not be deleted.
 */
import { MOVED, MovingTopic, STEP_MS } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

export async function uncommittedMove(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const [from, to] = [await cluster.join(), await cluster.join()];
  const topic = await MovingTopic.create(cluster, [[from.brokerId], [1]]);
  const group = cluster.replicaOf(from, MOVED)!;
  void topic.askToMove(0, [to.brokerId]);
  const hasLeft = (): boolean =>
    group.membership.votersOutgoing.length === 0 && group.membership.voters[0]!.brokerId === to.brokerId;
  await cluster.until(hasLeft, STEP_MS, 'The partition does not move');
  cluster.cut(from, to);
  // Any change of metadata makes leaders look at their partitions.
  void topic.askToMove(1, [2]);
  await cluster.time.runFor(10_000);
  cluster.network.heal();
  await topic.expectWhole();
  await topic.expectRest('The move does not end');
}
