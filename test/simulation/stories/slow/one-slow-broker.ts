/** One broker is much slower than the others. It gives up what they can do better, until it has recovered. */
import { brokerId, METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { judgeKafkajs } from '../kafkajs/kafkajs-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { expectFinding, expectSends, startSenders, total, wait } from './slow-stage.ts';

const HAND_OVER_MS = 5_000;
/** Longer than a broker stays degraded without a cause, and a pass of the leader balancer. */
const FAULT_MS = 30_000;
const RETURN_MS = 35_000;

export function oneSlowDisk(seed: number): Promise<void> {
  return oneSlowBroker(seed, ['slow-flushes', 'disk-stalled'], ({ time }, node) => {
    node.slowDiskMs = [1_000, 100, 5_000][seed % 3]!;
    time.after(FAULT_MS, () => {
      node.slowDiskMs = 0;
    });
  });
}

export function oneHangingDisk(seed: number): Promise<void> {
  return oneSlowBroker(seed, ['disk-stalled'], ({ time }, node) => {
    node.stalledUntilMs = time.now + FAULT_MS;
  });
}

export function oneStarvedBroker(seed: number): Promise<void> {
  return oneSlowBroker(seed, ['stalls'], ({ time }, node) => {
    for (let atMs = 0; atMs < FAULT_MS; atMs += 500) {
      time.after(atMs, () => node.pause());
      time.after(atMs + 475, () => node.resume());
    }
  });
}

async function oneSlowBroker(
  seed: number,
  findings: readonly string[],
  strike: (cluster: StoryCluster, node: SimulatedNode) => void,
): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, time } = cluster;
  const workload = await startSenders(cluster, seed % 2 === 0 ? 5 : 3);
  const victim = nodes[workload.applications[0]!.gatewayId! - 1]!;
  for (const node of nodes) void node.driver!.get(METADATA_GROUP_ID)!.transferLeadership(brokerId(victim.brokerId));
  await wait(cluster, 500);
  const driver = victim.driver!;
  const leads = (): boolean => [...driver.all()].some(({ role }) => role === 'leader');
  const isGateway = (): boolean => workload.applications.some(({ gatewayId }) => gatewayId === victim.brokerId);
  const startMs = time.now;
  strike(cluster, victim);
  await cluster.until(() => !leads(), HAND_OVER_MS, 'A slow broker keeps its leaderships');
  const won = driver.metrics.leadershipsWon;
  await cluster.until(() => !isGateway(), startMs + HAND_OVER_MS - time.now, 'A slow broker keeps its producers');
  await wait(cluster, startMs + HAND_OVER_MS - time.now);
  await expectSends(cluster, workload, 10, 50);
  await expectFinding(cluster, victim, findings);
  await expectFinding(cluster, victim, ['broker-degraded'], nodes[victim.brokerId % nodes.length]);
  await judgeKafkajs(cluster, workload);
  await wait(cluster, Math.max(0, startMs + FAULT_MS - time.now));
  if (driver.metrics.leadershipsWon > won) throw new Violation('A leadership returns to a slow broker');
  await cluster.until(leads, RETURN_MS, 'A broker that has recovered gets no leadership back');
  if (total(nodes, 'degradations') !== 1) throw new Violation('Brokers are degraded more than once');
}

/** Brokers 1 to 3 of five are slow. Broker 1 hands over only the partition that has a quorum without slow disks. */
export async function slowQuorums(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes } = cluster;
  await cluster.form();
  while (nodes.length < 5) await cluster.join();
  const kept = {
    alone: [1],
    pair: [1, 4],
    'fast-leader': [4, 1],
    'slow-quorum': [1, 2, 4],
    'all-five': [4, 5, 1, 2, 3],
  };
  for (const [topic, replicas] of Object.entries({ ...kept, 'fast-quorum': [1, 4, 5] }))
    await cluster.createTopic(topic, [], replicas);
  const terms = (): string =>
    Object.entries(kept)
      .map(([topic, [id]]) => cluster.replicaOf(nodes[id! - 1]!, topic)!.currentTerm)
      .join();
  // The disks of brokers 2 and 3 are idle when they turn slow.
  await wait(cluster, 1_000);
  const before = terms();
  const flushMs = 5_000;
  for (const node of nodes.slice(0, 3)) node.slowDiskMs = flushMs;
  await cluster.append('fast-quorum', Buffer.from('x'), HAND_OVER_MS, 'A fast quorum waits for a slow leader');
  await wait(cluster, 4 * flushMs);
  if (cluster.leaderOf('fast-quorum') === nodes[0]) throw new Violation('A slow leader stays despite a fast quorum');
  if (terms() !== before) throw new Violation(`Leaders resign for nothing: terms ${before} become ${terms()}`);
}

/** Brief pauses and single slow flushes, as on any busy machine, move nothing. */
export async function noisyMachines(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, random, time } = cluster;
  const workload = await startSenders(cluster, 3);
  for (let round = 0; round < 6; round++) {
    const node = random.pick(nodes);
    if (round % 2 === 0) node.stalledUntilMs = time.now + random.below(1_500);
    else node.pause();
    await wait(cluster, random.below(700));
    node.resume();
    await wait(cluster, 2_500);
  }
  if (total(nodes, 'degradations') > 0) throw new Violation('Noise makes a broker degraded');
  await judgeKafkajs(cluster, workload);
}

/** Long pauses right after a restart, when a broker replays its WAL, do not count against it. */
export async function busyRestart(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const victim = cluster.random.pick(cluster.nodes);
  await cluster.step(victim.stop());
  victim.start();
  await wait(cluster, 1_000);
  for (let turn = 0; turn < 3; turn++) await longTurn(cluster, victim);
  await wait(cluster, 10_000);
  if (total(cluster.nodes, 'degradations') > 0) throw new Violation('A busy start makes a broker degraded');
}

async function longTurn({ time }: StoryCluster, node: SimulatedNode): Promise<void> {
  node.pause();
  await time.runFor(1_500);
  node.resume();
  await time.runFor(5);
}

/** Each turn of the event loop takes seconds. Two of them degrade the broker, and it keeps its links throughout. */
export async function longTurns(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await wait(cluster, 10_000);
  const victim = cluster.random.pick(cluster.nodes);
  const { metrics } = victim.driver!;
  const { linksLost } = metrics;
  for (let turn = 1; turn <= 40; turn++) {
    await longTurn(cluster, victim);
    if (metrics.degradations !== (turn === 1 ? 0 : 1))
      throw new Violation(`A broker is degraded ${metrics.degradations} times after ${turn} long pauses`);
  }
  if (metrics.linksLost > linksLost) throw new Violation('A starved broker loses its links');
}
