/**
 * Three brokers grow to five and shrink to any three, under load, faults and cancelled reassignments. In some runs one
 * of the two that leave is not drained, but dies permanently while partitions are moving to it.
 */

import { unregisterBrokerApi } from '../../../src/kafka-protocol/messages/unregister-broker.ts';
import { newestImage } from '../cluster/node-image.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { askUntil, PHASE_MS } from './ask-until.ts';
import { MovingTopic, STEP_MS } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

const PARTITIONS = 5;

export async function grownAndShrunk(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.replace.after.ms': '8000' });
  const { nodes, random } = cluster;
  await cluster.form();
  const topic = await MovingTopic.create(
    cluster,
    Array.from({ length: PARTITIONS }, () => random.shuffle([1, 2, 3])),
  );
  const harmed = new Set(nodes);
  const faults = harm(cluster, harmed);
  harmed.add(await cluster.join()).add(await cluster.join());
  await askUntil(cluster, { command: 'rebalance' }, ({ brokers }) => brokers.every(({ held }) => held === 3));
  await cluster.settle(changeMind(cluster, topic), PHASE_MS, 'Moves are not answered');

  const leaving = random.shuffle(nodes).slice(0, 2);
  for (const node of leaving) {
    const broker = node.brokerId;
    const isLost = random.chance(0.4);
    const end = (): void => {
      harmed.delete(node);
      node.crash(random, true);
    };
    if (isLost) {
      end();
      const others = random.shuffle([...harmed]).map(({ brokerId }) => brokerId);
      await cluster.settle(topic.askToMove(0, [broker, ...others.slice(0, 2)]), STEP_MS, 'A move is not answered');
    }
    await askUntil(cluster, { command: isLost ? 'status' : 'drain', broker }, ({ brokers }) =>
      brokers.some((each) => each.broker === broker && each.held === 0 && !each.votes),
    );
    end();
    await cluster.retry(() => unregister(cluster, broker), PHASE_MS, `Broker ${broker} is not unregistered`);
  }
  harmed.clear();
  await cluster.settle(faults, STEP_MS, 'Faults do not end');
  const staying = nodes.filter((node) => !leaving.includes(node));
  for (const node of staying) if (node.state === 'down') node.start();
  await topic.expectRest('Partitions do not come to rest');
  if (topic.placements.some(({ replicas }) => replicas.length !== 3)) throw new Violation('A replica is missing');

  // Any two of the remaining three must suffice, for metadata and for records.
  random.pick(staying).crash(random, true);
  await askUntil(cluster, { command: 'status' }, ({ brokers }) => brokers.every(({ votes }) => votes));
  await topic.expectWhole();
}

/** Injects one fault at a time until `nodes` is empty. */
async function harm(cluster: StoryCluster, nodes: ReadonlySet<SimulatedNode>): Promise<void> {
  const { random, client, network } = cluster;
  while (nodes.size > 0) {
    const node = random.pick([...nodes]);
    random.pick([
      () => node.crash(random, random.chance(0.5)),
      () => node.pause(),
      () => cluster.isolate(node),
      () => cluster.cut(node, random.pick(cluster.nodes.filter((other) => other !== node))),
    ])();
    await client.sleep(random.between(50, 3_000));
    network.heal();
    if (node.state === 'paused') node.resume();
    if (node.state === 'down' && nodes.has(node)) node.start();
    await client.sleep(random.between(50, 2_000));
  }
}

async function changeMind({ nodes, random, client }: StoryCluster, topic: MovingTopic): Promise<void> {
  const ids = nodes.map(({ brokerId }) => brokerId);
  for (let count = 0; count < 20; count++) {
    await topic.askToMove(random.below(2), random.chance(0.3) ? null : random.shuffle(ids).slice(0, 3));
    await client.sleep(random.below(150));
  }
}

async function unregister({ client, nodes }: StoryCluster, brokerId: number): Promise<true | undefined> {
  await client.ask(unregisterBrokerApi, 0, { brokerId });
  client.switchBroker();
  return [...newestImage(nodes)!.brokers.keys()].every((id) => id !== brokerId) || undefined;
}
