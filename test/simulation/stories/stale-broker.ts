/** The link between the controller and one broker breaks. Both keep their quorums through the third broker. */
import { incrementalAlterConfigsApi } from '../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { imageOf } from '../cluster/node-image.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';
import type { StoryCluster } from './story-cluster.ts';
import { ANSWER_MS, fillTieredTopic, STEP_MS, TIERED_CONFIGS, TOPIC } from './tiered-topic.ts';

type Configs = readonly { readonly name: string; readonly value: string }[];

const SMALL_SEGMENTS = { name: 'segment.bytes', value: '10000' };
/** The topic's old configs, and the change that the broker misses. */
const CHANGES: readonly (readonly [Configs, Configs])[] = [
  [[{ name: 'retention.ms', value: '100' }], [{ name: 'retention.ms', value: '-1' }]],
  [[{ name: 'remote.log.delete.on.disable', value: 'true' }], TIERED_CONFIGS],
];

/** It leads a partition, and must not delete records by configs that no longer hold. */
export async function staleConfigs(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed);
  const [before, after] = CHANGES[seed % CHANGES.length]!;
  await cluster.createTopic(TOPIC, [SMALL_SEGMENTS, ...before]);
  const [controller, stale, third] = byRole(cluster);
  await cluster.moveLeader(TOPIC, third);
  cutForGood(cluster, controller, stale);
  await configureAt(cluster, controller, after);
  await fillTieredTopic(cluster);
  await cluster.moveLeader(TOPIC, stale);
  await checkAfterHealing(cluster);
}

/** It leads a tiered partition, and must not take records off the disks once tiering is off. */
export async function staleTiering(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed);
  await cluster.createTopic(TOPIC, TIERED_CONFIGS);
  const [controller, stale] = byRole(cluster);
  await cluster.moveLeader(TOPIC, stale);
  cutForGood(cluster, controller, stale);
  await configureAt(cluster, controller, [
    { name: 'remote.storage.enable', value: 'false' },
    { name: 'remote.log.delete.on.disable', value: 'true' },
  ]);
  await fillTieredTopic(cluster);
  await checkAfterHealing(cluster);
}

function cutForGood(cluster: StoryCluster, controller: SimulatedNode, stale: SimulatedNode): void {
  controller.driver!.get(METADATA_GROUP_ID)!.transferLeadership = async () => false;
  cluster.cut(controller, stale);
}

async function checkAfterHealing(cluster: StoryCluster): Promise<void> {
  await cluster.time.runFor(10_000);
  cluster.network.heal();
  await cluster.time.runFor(5_000);
  const deleted = Math.max(...cluster.machinesOf(TOPIC).map(({ log }) => log.startOffset));
  if (deleted > 0) throw new Violation(`${deleted} records were deleted by configs that no longer held`);
}

/** It gets current metadata again while the link is still broken. */
export async function staleMetadata(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed);
  await cluster.createTopic(TOPIC);
  const [controller, stale] = byRole(cluster);
  if (seed % 2 === 0) cluster.cut(controller, stale);
  else cluster.network.block(controller.driver!.brokerId, stale.driver!.brokerId);
  await configureAt(cluster, controller, [SMALL_SEGMENTS]);
  const hasHeard = (): boolean => imageOf(stale)!.topics.get(TOPIC)!.configs.has(SMALL_SEGMENTS.name);
  await cluster.until(hasHeard, STEP_MS, 'A broker keeps its old metadata');
}

function byRole({ nodes }: StoryCluster): [SimulatedNode, SimulatedNode, SimulatedNode] {
  const controller = nodes.find(({ driver }) => driver!.get(METADATA_GROUP_ID)!.isReady)!;
  const [second, third] = nodes.filter((node) => node !== controller);
  return [controller, second!, third!];
}

async function configureAt(cluster: StoryCluster, { port }: SimulatedNode, changes: Configs): Promise<void> {
  const configs = changes.map((change) => ({ ...change, configOperation: 0 }));
  const body = { resources: [{ resourceType: 2, resourceName: TOPIC, configs }], validateOnly: false };
  const connection = (await cluster.step(cluster.client.connect(port)))!;
  await cluster.step(connection.request(incrementalAlterConfigsApi, 1, body, 6 * ANSWER_MS));
}
