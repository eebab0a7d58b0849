/** A default producer has many sends in flight on one connection while forwarding fails. They keep their order. */
import { brokerId } from '../../../../src/std/brands.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { StoryCluster } from '../story-cluster.ts';
import { EXACTLY_ONCE, judgeKafkajs, sendsResolve, startKafkajs } from './kafkajs-stage.ts';

const FAULTS = ['holdLink', 'breakLink', 'breakLink', 'freeze'] as const;
const CONCURRENCY = 32;
/** Shorter than the liveness timeout. */
const HOLD_MS = 150;

export async function pipelinedSends(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.leader.rebalance.enable': 'false' });
  const { random, nodes, network, time } = cluster;
  const sender = { ...EXACTLY_ONCE, kind: 'default', count: 1, concurrency: CONCURRENCY } as const;
  const workload = await startKafkajs(cluster, 3, { senders: [sender], partitions: 1, paceMs: 10 });
  const topic = workload.topics[0]!;
  for (const fault of random.shuffle(FAULTS)) {
    const gateway = nodes[workload.applications[0]!.gatewayId! - 1]!;
    const [leader, heir] = random.shuffle(nodes.filter((node) => node !== gateway)) as [SimulatedNode, SimulatedNode];
    await cluster.moveLeader(topic, leader);
    await sendsResolve(cluster, workload, CONCURRENCY / 2);
    if (fault === 'freeze') leader.pause();
    else network.block(brokerId(gateway.brokerId), brokerId(leader.brokerId));
    await time.runFor(HOLD_MS / 3);
    if (fault === 'holdLink') {
      // New sends could reach the new leader while older ones are still in flight to the old one.
      await cluster.moveLeader(topic, heir);
      await time.runFor(HOLD_MS);
    } else if (fault === 'breakLink') {
      // New sends could go on the new link while older ones wait for their retry.
      network.breakLink(brokerId(gateway.brokerId), brokerId(leader.brokerId));
    }
    network.heal();
    await sendsResolve(cluster, workload, CONCURRENCY);
    leader.resume();
  }
  await judgeKafkajs(cluster, workload);
}
