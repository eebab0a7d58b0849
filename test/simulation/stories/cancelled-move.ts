/**
 * A reassignment is cancelled, and its new replica is marked for deletion. The next leader has not seen the
 * cancellation. If it finished the reassignment, the only replica would be the one that is about to be deleted.
 */
import { brokerId, METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { MOVED, MovingTopic, STEP_MS } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

export async function cancelledMove(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, time } = cluster;
  await cluster.form();
  const [stale, target] = [await cluster.join(), await cluster.join()];
  const controller = nodes.find(({ driver }) => driver?.get(METADATA_GROUP_ID)?.isReady)!;
  const leader = nodes.find((node) => node !== controller)!;
  const topic = await MovingTopic.create(cluster, [[leader.brokerId, stale.brokerId]]);
  cluster.cut(leader, target);
  await topic.move([target.brokerId]);
  await time.runFor(500);
  // Another controller would bring the metadata up to date.
  controller.driver!.get(METADATA_GROUP_ID)!.transferLeadership = async () => false;
  for (const node of [stale, target]) cluster.cut(controller, node);
  await topic.move(null);
  await topic.expectRest('A cancelled reassignment continues');
  void cluster.replicaOf(leader, MOVED)!.transferLeadership(brokerId(stale.brokerId));
  await cluster.until(() => cluster.leaderOf(MOVED) === stale, STEP_MS, 'The leader does not change');
  await time.runFor(5_000);
  cluster.network.heal();
  await time.runFor(5_000);
  await topic.expectWhole();
}
