/**
 * Links between brokers are cut for good, while clients reach all brokers. With default timeouts, a send takes at most
 * 5 s and any other operation 11 s, and doctor names the link. Even seeds have five brokers.
 */

import { describeClusterApi } from '../../../../src/kafka-protocol/messages/describe-cluster.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import type { HeldFaultName } from '../../cluster/progress/held-faults.ts';
import { producerIdProbe } from '../../cluster/progress/probes.ts';
import { ProgressCheck } from '../../cluster/progress/progress-check.ts';
import { TrustingClient } from '../../cluster/progress/trusting-client.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { problemsAt } from '../problems-at.ts';
import { StoryCluster } from '../story-cluster.ts';
import { deadEnds } from './dead-ends.ts';

const BOUNDS = { sendMs: 5_000, otherMs: 11_000 };
const LISTING_MS = 1_000;

export const CUT_STORIES = {
  cutLink: (seed: number) => holdFault(seed, 'cut'),
  oneWayCut: (seed: number) => holdFault(seed, 'oneWayCut'),
  oneWayIsolation: (seed: number) => holdFault(seed, seed % 4 < 2 ? 'mute' : 'deaf'),
  cutController,
  lateLink,
  listedBrokers,
  deadEnds,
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
  const victim = seed % 3 === 0 ? random.pick(nodes) : cluster.controller!;
  const others = random.shuffle(nodes.filter((node) => node !== victim));
  const scene = { time, random, network, victim, others, flushMs: 0 };
  const clients = { client: cluster.client.options, oracle, hasKafkajs: true, log: () => undefined };
  await cluster.step(new ProgressCheck({ ...scene, ...clients, fault, bounds: BOUNDS }).run());
  await expectDiagnosis(cluster, victim, others[0]!);
}

async function criticalProblems(cluster: StoryCluster, asked: SimulatedNode): Promise<string[]> {
  const problems = await problemsAt(cluster, asked);
  return problems.filter(({ severity }) => severity === 'critical').map(({ problem }) => problem);
}

async function expectDiagnosis(cluster: StoryCluster, victim: SimulatedNode, other: SimulatedNode): Promise<void> {
  const critical = await criticalProblems(cluster, victim);
  if (critical.length !== 1 || !critical[0]!.includes(`${other.brokerId} does not hear from ${victim.brokerId}`)) {
    throw new Violation(`Doctor does not name just the link: ${critical.join('. ')}`);
  }
}

/** A restarted broker responds to doctor a moment before one of its links is up. */
async function lateLink(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, network, nodes, time } = cluster;
  await cluster.form();
  const [restarted, other] = nodes.filter((node) => node !== cluster.controller!) as [SimulatedNode, SimulatedNode];
  restarted.crash(random, false);
  cluster.cut(restarted, other);
  await time.runFor(2 * LISTING_MS);
  restarted.start();
  await cluster.until(() => restarted.state === 'running', cluster.stepMs, 'A broker does not restart');
  time.after(300, () => network.heal());
  const critical = await criticalProblems(cluster, other);
  if (critical.length > 0) throw new Violation(`Doctor takes a restart for a fault: ${critical.join('. ')}`);
}

/** A broker that has reserved no producer ids yet loses its link to the controller. */
async function cutController(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const controller = cluster.controller!;
  const asked = cluster.nodes.find((node) => node !== controller)!;
  cluster.cut(controller, asked);
  const probe = producerIdProbe(new TrustingClient(cluster.client.options, asked.port, true));
  await cluster.retry(async () => (await probe()) || undefined, BOUNDS.sendMs, 'A producer gets no id');
}

/** A broker is isolated, and restarts with one link back. Then the broker behind the remaining cut dies. */
async function listedBrokers(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, network, nodes, time } = cluster;
  await cluster.form();
  await cluster.createTopic('flushed');
  const [asked, far, middle] = random.shuffle(nodes) as [SimulatedNode, SimulatedNode, SimulatedNode];
  cluster.isolate(asked);
  await time.runFor(2 * LISTING_MS);
  await expectListed(cluster, asked, nodes);
  asked.crash(random, false);
  asked.start();
  await cluster.until(() => asked.state === 'running', cluster.stepMs, 'An isolated broker does not start');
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
