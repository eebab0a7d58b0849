/**
 * Six brokers are on three racks. One rack is down for longer than auto.replace.after.ms, so the other two take its
 * replicas and its vote. Once it is back, the cluster must again survive the loss of any rack.
 */
import { brokersOf, isMoving } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { askUntil } from './ask-until.ts';
import { MovingTopic, STEP_MS } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

export async function rackReturns(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.replace.after.ms': '4000' });
  const { nodes, random, racks } = cluster;
  for (const [at, rack] of [...'abcabc'].entries()) racks.set(at + 1, rack);
  const on = (rack: string): SimulatedNode[] => nodes.filter(({ brokerId }) => racks.get(brokerId) === rack);
  const isSpread = (ids: readonly number[]): boolean => new Set(ids.map((id) => racks.get(id))).size === 3;
  await cluster.form();
  for (let count = 0; count < 3; count++) await cluster.join();
  const topic = await MovingTopic.create(cluster, [
    [1, 2, 3],
    [4, 5, 6],
  ]);

  const [lost, next] = random.shuffle([...'abc']);
  for (const node of on(lost!)) node.crash(random, true);
  await askUntil(cluster, { command: 'status' }, ({ brokers }) =>
    brokers.every(({ broker, held, votes }) => racks.get(broker) !== lost || (held === 0 && !votes)),
  );
  for (const node of on(lost!)) node.start();
  await askUntil(cluster, { command: 'status' }, ({ brokers }) => {
    const voters = brokers.filter(({ votes }) => votes).map(({ broker }) => broker);
    return voters.length === 3 && isSpread(voters) && brokers.every(({ state }) => state === 'active');
  });
  await askUntil(cluster, { command: 'rebalance' }, (status) => !status.isMoving);
  const areReplicasSpread = (): boolean =>
    topic.placements.every((each) => !isMoving(each) && isSpread(brokersOf(each)));
  await cluster.until(areReplicasSpread, STEP_MS, 'Two replicas stay on one rack');
  for (const node of on(next!)) node.crash(random, true);
  await topic.expectWhole();
}
