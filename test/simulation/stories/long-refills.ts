/**
 * A new disk needs a snapshot transfer that takes many seconds. The lost replica on the same broker is still a member
 * meanwhile.
 */
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { append, MOVED, MovingTopic, STEP_MS, throttleCopies } from './moving-topic.ts';
import { problemsAt } from './problems-at.ts';
import { StoryCluster } from './story-cluster.ts';

const BYTES_PER_SECOND = 262_144;
const RECORD_BYTES = 60_000;
const RECORDS = 50;
const FAILED_TRANSFERS_MAX = 3;
const COPY_MS = (1000 * RECORDS * RECORD_BYTES) / BYTES_PER_SECOND;

/** The lost replica had every record. */
export async function diskReplacedAtOnce(seed: number): Promise<void> {
  const { cluster, victim } = await throttledCluster(seed, [1, 2, 3]);
  await fill(cluster);
  await replaceDisk(cluster, victim);
}

/** A disk fails, and the WAL has moved on by the time it is replaced. */
export async function diskReplacedLate(seed: number): Promise<void> {
  const { cluster, victim } = await throttledCluster(seed, [1, 2, 3]);
  victim.crash(cluster.random, false);
  await fill(cluster);
  await replaceDisk(cluster, victim);
}

/** The target of a reassignment loses its disk during the copy. */
export async function diskReplacedInMove(seed: number): Promise<void> {
  const { cluster, victim } = await throttledCluster(seed, [1]);
  await fill(cluster);
  await MovingTopic.of(cluster).move([1, victim.brokerId]);
  await cluster.time.runFor(COPY_MS / 3);
  await replaceDisk(cluster, victim);
}

/** One of two replicas is lost, so the other is the only voter during the copy. */
export async function diskReplacedInPair(seed: number): Promise<void> {
  const cluster = await halfCopied(seed, [1, 3]);
  const problems = await problemsAt(cluster, cluster.nodes[1]!);
  if (!problems.some(({ code }) => code === 'next-failure-stops-writes'))
    throw new Violation('Doctor does not report that a partition has only one copy');
}

/** The new disk has no vote yet, so there is no election until the leader returns. */
export async function leaderDiesInRefill(seed: number): Promise<void> {
  const cluster = await halfCopied(seed, [1, 2, 3]);
  cluster.nodes[0]!.crash(cluster.random, false);
  await cluster.time.runFor(STEP_MS);
  const problems = await problemsAt(cluster, cluster.nodes[1]!);
  const advice = problems
    .filter(({ code }) => code === 'no-leader' || code === 'move-waits')
    .map(({ remedy }) => remedy);
  if (advice.length === 0 || !advice.every((each) => each.startsWith('Start broker 1,')))
    throw new Violation(`Doctor does not just ask for broker 1: ${advice.join('. ')}`);
}

async function halfCopied(seed: number, replicas: number[]): Promise<StoryCluster> {
  const { cluster, victim } = await throttledCluster(seed, replicas);
  await fill(cluster);
  victim.wipe(cluster.random);
  victim.start();
  await cluster.time.runFor(COPY_MS / 2);
  return cluster;
}

async function throttledCluster(
  seed: number,
  replicas: number[],
): Promise<{ cluster: StoryCluster; victim: SimulatedNode }> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.createTopic(MOVED, [], replicas);
  await throttleCopies(cluster, BYTES_PER_SECOND);
  return { cluster, victim: cluster.nodes[2]! };
}

async function fill(cluster: StoryCluster): Promise<void> {
  for (let i = 0; i < RECORDS; i++) await append(cluster, RECORD_BYTES);
}

async function replaceDisk(cluster: StoryCluster, node: SimulatedNode): Promise<void> {
  const { time } = cluster;
  const startMs = time.now;
  node.wipe(cluster.random);
  node.start();
  while (!node.isReady) {
    if (time.now - startMs > 4 * COPY_MS) throw new Violation('The copy to a new disk does not finish');
    await append(cluster, 10);
    await time.runFor(200);
    const leader = cluster.leaderOf(MOVED);
    const isListed = leader && cluster.replicaOf(leader, MOVED)!.inSyncBrokers.some((id) => id === node.brokerId);
    if (isListed && cluster.replicaOf(node, MOVED)?.lastIndex === 0)
      throw new Violation('A broker is in the ISR while its replica is empty');
  }
  if (cluster.nodes.some(({ driver }) => driver!.metrics.catchUpsFailed > FAILED_TRANSFERS_MAX))
    throw new Violation('The leader keeps starting transfers to the lost replica');
  if (time.now - startMs < COPY_MS / 2) throw new Violation('The broker was ready sooner than the throttle allows');
}
