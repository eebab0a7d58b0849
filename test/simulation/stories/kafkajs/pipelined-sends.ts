/** A default producer has many sends in flight on one connection while their leader changes. They keep their order. */
import { StoryCluster } from '../story-cluster.ts';
import { EXACTLY_ONCE, judgeKafkajs, STEP_MS, sendsResolve, startKafkajs } from './kafkajs-stage.ts';

const CHANGES = 4;
const CONCURRENCY = 32;

export async function pipelinedSends(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, nodes, network, time } = cluster;
  const sender = { ...EXACTLY_ONCE, kind: 'default', count: 1, concurrency: CONCURRENCY } as const;
  const workload = await startKafkajs(cluster, 3, { senders: [sender], partitions: 1, paceMs: 10 });
  const topic = workload.topics[0]!;
  for (let change = 0; change < CHANGES; change++) {
    await sendsResolve(cluster, workload, CONCURRENCY / 2);
    await cluster.until(() => cluster.leaderOf(topic) !== undefined, STEP_MS, 'There is no leader');
    const leader = cluster.leaderOf(topic)!;
    const gateway = nodes[workload.applications[0]!.gatewayId! - 1]!;
    // The gateway hears of the new leader while the old one still owes it responses, or the link to it breaks.
    const fault = leader === gateway ? 'handOver' : random.pick(['handOver', 'freeze', 'breakLink']);
    if (fault === 'handOver') {
      leader.slowDiskMs = random.pick([0, 30]);
      await cluster.settle(cluster.replicaOf(leader, topic)!.transferLeadership(), STEP_MS, 'A transfer does not end');
    } else if (fault === 'freeze') {
      leader.pause();
    } else {
      leader.slowDiskMs = 30;
      network.breakLink(leader.driver!.brokerId, gateway.driver!.brokerId);
    }
    await sendsResolve(cluster, workload, CONCURRENCY);
    leader.slowDiskMs = 0;
    leader.resume();
    await time.runFor(random.below(200));
  }
  await judgeKafkajs(cluster, workload);
}
