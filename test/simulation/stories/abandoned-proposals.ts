/** A leader is cut off with uncommitted records. After it steps down, they must not count against its limits. */
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;

export async function abandonedProposals(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.createTopic(TOPIC);
  const leader = cluster.leaderOf(TOPIC)!;
  const group = cluster.replicaOf(leader, TOPIC)!;
  let fittingBytes = 1;
  for (let step = 2 ** 30; step >= 1; step /= 2) if (group.hasRoomFor(fittingBytes + step)) fittingBytes += step;

  cluster.isolate(leader);
  await cluster.append(TOPIC, cluster.random.bytes(10_000), STEP_MS, 'A record is not acknowledged');
  cluster.network.heal();
  await cluster.moveLeader(TOPIC, leader);
  await cluster.time.runFor(1_000);
  if (!group.hasRoomFor(fittingBytes)) throw new Violation('A leader leaked its proposal budget when it stepped down');
}
