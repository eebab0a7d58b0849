/** Senders of every kind work while a gateway or a leader suffers each fault in turn, and responses get lost. */
import { brokerId } from '../../../../src/std/brands.ts';
import { DEFAULT_SETTINGS } from '../../cluster/kafkajs/client-process.ts';
import { drawSender, type SenderPlan } from '../../cluster/kafkajs/kafkajs-plan.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { StoryCluster } from '../story-cluster.ts';
import { EXACTLY_ONCE, judgeKafkajs, STEP_MS, sendsResolve, startKafkajs } from './kafkajs-stage.ts';

const FAULTS = ['kill', 'restart', 'freeze', 'isolate', 'holdLink', 'handOver'] as const;
const FAULT_MS_MAX = 2_500;
const settings = { ...DEFAULT_SETTINGS, initialRetryMs: 30, metadataMaxAgeMs: 2_000 };
const SENDERS: readonly Partial<SenderPlan>[] = [
  {},
  { isKeyed: false, count: 61, isCompressed: true },
  { count: 1, concurrency: 4 },
  { kind: 'default', concurrency: 4 },
  { kind: 'transactional' },
];

export async function gatewayFaults(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'transaction.state.log.num.partitions': '1' });
  const { random, nodes } = cluster;
  const workload = await startKafkajs(cluster, seed % 2 === 0 ? 5 : 3, {
    senders: [...SENDERS.map((sender) => ({ ...EXACTLY_ONCE, settings, ...sender })), drawSender(random)],
    consumers: [random.chance(0.5)],
    paceMs: 200,
    lostResponses: 0.04,
    ...random.pick([{}, { topics: 2, partitions: 3 }]),
  });
  for (const fault of random.shuffle(FAULTS)) {
    await sendsResolve(cluster, workload, 2);
    const gateway = nodes[(random.pick(workload.applications).gatewayId ?? 1) - 1]!;
    const node = random.chance(0.7) ? gateway : (cluster.leaderOf(workload.topics[0]) ?? gateway);
    await cluster.settle(strike(cluster, node, fault), STEP_MS, 'A fault does not end');
    await cluster.until(() => node.state === 'running', STEP_MS, 'A broker does not start');
  }
  await sendsResolve(cluster, workload, 2);
  await judgeKafkajs(cluster, workload);
}

async function strike(cluster: StoryCluster, node: SimulatedNode, fault: (typeof FAULTS)[number]): Promise<void> {
  const { random, client, network, nodes } = cluster;
  const last = (): Promise<void> => client.sleep(random.below(FAULT_MS_MAX));
  switch (fault) {
    case 'kill':
    case 'restart':
      if (fault === 'kill') node.crash(random, random.chance(0.5));
      else await node.stop();
      await last();
      return node.start();
    case 'freeze':
      node.pause();
      await last();
      return node.resume();
    case 'isolate':
      cluster.isolate(node);
      await last();
      return network.heal();
    case 'holdLink':
      // It keeps its quorum, and what it forwards to one leader is late.
      network.block(brokerId(node.brokerId), brokerId(random.pick(nodes.filter((each) => each !== node)).brokerId));
      await last();
      return network.heal();
    case 'handOver':
      await Promise.all(
        [...node.driver!.all()].filter(({ role }) => role === 'leader').map((group) => group.transferLeadership()),
      );
  }
}
