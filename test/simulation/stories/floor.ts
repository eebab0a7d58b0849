/** Brokers of this version start on the data of a cluster below the floor. */
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../../src/std/feature-level.ts';
import { imageOf } from '../cluster/node-image.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { clientOf, execute, expectSame, STEP_MS, TOPIC, valuesIn, write } from './recovery/recovery-stage.ts';
import { StoryCluster } from './story-cluster.ts';

/** At this level, a recovery did not pause the retention. */
const OLD_LEVEL = 15;
const SETTLE_MS = 5_000;

/** One upgraded broker stops. Two are a quorum, also if one of them lags and their power fails. */
export async function raisedToFloor(seed: number): Promise<void> {
  const cluster = await oldCluster(seed);
  const { random } = cluster;
  const [first, second, third] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  await cluster.createTopic(TOPIC);
  const written = await write(cluster, 'all', 3);
  await cluster.step(first.stop());
  written.push(...(await write(cluster, 'missed', 3)));

  const reasons: string[] = [];
  cluster.onFailed = (node, error) => {
    reasons.push(`${error}`);
    node.crash(random, false);
    return node === first;
  };
  upgrade(first);
  await cluster.until(() => reasons.length > 0, STEP_MS, 'A new broker goes on beside older ones');
  expectSame(`The step in "${reasons[0]}"`, reasons[0]!.includes('stop all brokers'), true);
  written.push(...(await write(cluster, 'meanwhile', 1)));

  await cluster.step(Promise.all([second.stop(), third.stop()]));
  cluster.onFailed = () => false;
  for (const node of [first, second]) upgrade(node);
  let wasEarly = false;
  const isRaised = (): boolean => {
    wasEarly ||= [first, second].some((node) => levelOf(node) < FLOOR_LEVEL && cluster.replicaOf(node, TOPIC)?.isReady);
    return levelOf(first) === FLOOR_LEVEL && levelOf(second) === FLOOR_LEVEL;
  };
  await cluster.until(isRaised, STEP_MS, 'A quorum does not raise the level');
  expectSame('A leader that is ready below the floor', wasEarly, false);
  written.push(...(await write(cluster, 'raised', 3)));

  for (const node of [first, second]) node.crash(random, true);
  for (const node of cluster.nodes) upgrade(node);
  await cluster.until(() => levelOf(third) === FLOOR_LEVEL, STEP_MS, 'The last broker does not learn of the raise');
  written.push(...(await write(cluster, 'last', 1)));
  expectSame('The records', await valuesIn(cluster), written);
}

/** The raise comes before the recovery's entry, which therefore has today's effects. */
export async function recoveredBelowFloor(seed: number): Promise<void> {
  const cluster = await oldCluster(seed);
  const { nodes, time, random } = cluster;
  cluster.ignoreHistory();
  await cluster.createTopic(TOPIC);
  const written = await write(cluster, 'order', 3);
  await time.runFor(SETTLE_MS);
  await cluster.step(Promise.all(nodes.map((node) => node.stop())));
  for (const node of nodes.slice(1)) node.wipe(random);
  upgrade(nodes[0]!);
  await time.runFor(SETTLE_MS);
  const { isDone, raisesLevelTo } = await cluster.step(execute(clientOf(cluster), [2, 3]));
  expectSame('The outcome', [isDone, raisesLevelTo], [true, FLOOR_LEVEL]);
  expectSame('The pause of retention', imageOf(nodes[0]!)!.topics.get(TOPIC)!.isRetentionPaused, true);
  expectSame('The records', await valuesIn(cluster), written);
}

/** Without a topic, the brokers make no change of their own that would cause the raise. */
export async function emptyBelowFloor(seed: number): Promise<void> {
  const cluster = await oldCluster(seed);
  await cluster.step(Promise.all(cluster.nodes.map((node) => node.stop())));
  for (const node of cluster.nodes) upgrade(node);
  const isRaised = (): boolean => cluster.nodes.every((node) => levelOf(node) === FLOOR_LEVEL);
  await cluster.until(isRaised, STEP_MS, 'An empty cluster stays below the floor');
}

async function oldCluster(seed: number): Promise<StoryCluster> {
  const cluster = new StoryCluster(seed);
  for (const node of cluster.nodes) node.highestFeatureLevel = OLD_LEVEL;
  await cluster.form();
  return cluster;
}

function upgrade(node: SimulatedNode): void {
  node.highestFeatureLevel = HIGHEST_FEATURE_LEVEL;
  node.start();
}

function levelOf(node: SimulatedNode): number {
  return imageOf(node)?.featureLevel ?? 0;
}
