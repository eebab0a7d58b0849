/** What the stories about kafkajs share: a cluster with running clients. */
import { DEFAULT_SETTINGS } from '../../cluster/kafkajs/client-process.ts';
import type { KafkajsPlan, SenderPlan } from '../../cluster/kafkajs/kafkajs-plan.ts';
import { KafkajsWorkload } from '../../cluster/kafkajs/kafkajs-workload.ts';
import type { StoryCluster } from '../story-cluster.ts';

export const STEP_MS = 90_000;

/** A sender to which all guarantees apply. */
export const EXACTLY_ONCE: SenderPlan = {
  kind: 'idempotent',
  isKeyed: true,
  concurrency: 1,
  count: 0,
  isCompressed: false,
  hasOneAddress: true,
  settings: DEFAULT_SETTINGS,
};

/** Resolves when every sender has a gateway. With five brokers, most partitions have no replica on it. */
export async function startKafkajs(
  cluster: StoryCluster,
  brokers: 3 | 5,
  plan: Pick<KafkajsPlan, 'senders'> & Partial<KafkajsPlan>,
  mayLackGateway = false,
): Promise<KafkajsWorkload> {
  await cluster.form();
  while (cluster.nodes.length < brokers) await cluster.join();
  const workload = new KafkajsWorkload({
    plan: {
      seed: cluster.random.uint32(),
      topics: 1,
      partitions: 6,
      consumers: [],
      paceMs: 100,
      lostResponses: 0,
      turnsSwitch: false,
      ...plan,
    },
    client: cluster.client.options,
    nodes: cluster.nodes,
    replicationFactor: 3,
    configs: {},
    mayLackGateway,
    log: () => undefined,
  });
  cluster.oracle.onAppended = (groupId, _baseOffset, bytes) => workload.appended(groupId, bytes);
  workload.start();
  const isRouted = (): boolean =>
    workload.isReady && workload.applications.every(({ gatewayId }) => gatewayId !== undefined);
  await cluster.until(isRouted, STEP_MS, 'A kafkajs client gets no metadata');
  return workload;
}

/** Resolves when each sender has had `count` more sends resolved. */
export function sendsResolve(cluster: StoryCluster, workload: KafkajsWorkload, count: number, limitMs = STEP_MS) {
  const wanted = workload.applications.map(({ resolvedSends }) => resolvedSends + count);
  const haveResolved = (): boolean =>
    workload.applications.every(({ resolvedSends }, at) => resolvedSends >= wanted[at]!);
  return cluster.until(haveResolved, limitMs, 'The sends of a kafkajs client do not resolve');
}

export async function judgeKafkajs(cluster: StoryCluster, workload: KafkajsWorkload): Promise<void> {
  await cluster.settle(workload.stop(), STEP_MS, 'The kafkajs clients do not end');
  await cluster.settle(workload.readLast(), STEP_MS, 'A kafkajs consumer does not get to the end');
}
