/**
 * Links between brokers are cut for good, while clients reach all brokers. With default timeouts, a send takes at most
 * 5 s and any other operation 11 s, and doctor names the link. Even seeds have five brokers.
 */
import { TOOL_CLIENT_ID } from '../../../../src/admin-api/tool-client-id.ts';
import { diagnoseCluster } from '../../../../src/client/diagnose-cluster.ts';
import { KafkaClient } from '../../../../src/client/kafka-client.ts';
import { describeClusterApi } from '../../../../src/kafka-protocol/messages/describe-cluster.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import type { HeldFaultName } from '../../cluster/progress/held-faults.ts';
import { ProgressCheck } from '../../cluster/progress/progress-check.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';

const BOUNDS = { sendMs: 5_000, otherMs: 11_000 };
const LISTING_MS = 1_000;

export const CUT_STORIES = {
  cutLink: (seed: number) => holdFault(seed, 'cut'),
  oneWayCut: (seed: number) => holdFault(seed, 'oneWayCut'),
  oneWayIsolation: (seed: number) => holdFault(seed, seed % 4 < 2 ? 'mute' : 'deaf'),
  listedBrokers,
};

async function holdFault(seed: number, fault: HeldFaultName): Promise<void> {
  const brokers = seed % 2 === 0 ? 5 : 3;
  // Every broker is a coordinator of both kinds.
  const cluster = new StoryCluster(seed, undefined, {
    'offsets.topic.num.partitions': `${brokers}`,
    'transaction.state.log.num.partitions': `${brokers}`,
  });
  const { time, random, network, oracle, nodes } = cluster;
  await cluster.form();
  while (nodes.length < brokers) await cluster.join();
  const controller = nodes.find(({ driver }) => driver?.get(METADATA_GROUP_ID)?.isReady)!;
  const victim = seed % 3 === 0 ? random.pick(nodes) : controller;
  const others = random.shuffle(nodes.filter((node) => node !== victim));
  const scene = { time, random, network, victim, others, flushMs: 0 };
  const clients = { client: cluster.client.options, oracle, hasKafkajs: true, log: () => undefined };
  await cluster.step(new ProgressCheck({ ...scene, ...clients, fault, bounds: BOUNDS }).run());
  await expectDiagnosis(cluster, victim, others[0]!);
}

async function expectDiagnosis(cluster: StoryCluster, victim: SimulatedNode, other: SimulatedNode): Promise<void> {
  const { time, clients } = cluster;
  const client = new KafkaClient({
    bootstrap: [{ host: '127.0.0.1', port: victim.port }],
    connect: ({ port }) => clients.connect(port),
    timers: time,
    clock: time,
    clientId: TOOL_CLIENT_ID,
    timeoutMs: 5_000,
  });
  const { problems } = await cluster.step(diagnoseCluster(client));
  const critical = problems.filter(({ severity }) => severity === 'critical').map(({ problem }) => problem);
  if (critical.length !== 1 || !critical[0]!.includes(`${other.brokerId} does not hear from ${victim.brokerId}`)) {
    throw new Violation(`Doctor does not name just the link: ${critical.join('. ')}`);
  }
}

/** A broker restarts in isolation, and gets one link back. Then the broker behind the remaining cut dies. */
async function listedBrokers(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, network, nodes, time } = cluster;
  await cluster.form();
  await cluster.createTopic('flushed');
  const [asked, far, middle] = random.shuffle(nodes) as [SimulatedNode, SimulatedNode, SimulatedNode];
  cluster.isolate(asked);
  asked.crash(random, false);
  asked.start();
  await cluster.until(() => asked.state === 'running', cluster.stepMs, 'An isolated broker does not start');
  await expectListed(cluster, asked, nodes);
  network.heal();
  cluster.cut(asked, far);
  await time.runFor(2 * LISTING_MS);
  await expectListed(cluster, asked, nodes);
  far.crash(random, false);
  await time.runFor(LISTING_MS);
  await expectListed(cluster, asked, [asked, middle]);
}

async function expectListed(
  cluster: StoryCluster,
  asked: SimulatedNode,
  expected: readonly SimulatedNode[],
): Promise<void> {
  const connection = (await cluster.step(cluster.client.connect(asked.port)))!;
  const responses = [
    await cluster.step(connection.request(metadataApi, 8, { topics: [] })),
    await cluster.step(connection.request(describeClusterApi, 0, { includeClusterAuthorizedOperations: false })),
  ];
  const portsOf = (brokers: readonly { readonly port: number }[]): string =>
    brokers
      .map(({ port }) => port)
      .sort()
      .join();
  for (const { brokers } of responses) {
    if (portsOf(brokers) === portsOf(expected)) continue;
    throw new Violation(`Broker ${asked.brokerId} lists ports ${portsOf(brokers)} instead of ${portsOf(expected)}`);
  }
}
