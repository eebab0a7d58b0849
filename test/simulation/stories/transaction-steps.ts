/**
 * Producers of both protocols write in transactions. Right after each of a transaction's seven entries, the broker that
 * applied it first dies, is cut off or steps down, or all brokers lose power. Transaction messages between brokers are
 * delayed and duplicated throughout.
 */
import { END_SERVICE, JOIN_SERVICE } from '../../../src/modules/transactions/transaction-messages.ts';
import { brokerId, groupId } from '../../../src/std/brands.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { STEPS } from '../cluster/transactions/transaction-oracle.ts';
import { OFTEN_COMPACTED } from '../cluster/transactions/transactional-topic.ts';
import { StoryCluster } from './story-cluster.ts';
import { intercept, STEP_MS, startTransactions, TRANSACTION_PROPERTIES } from './transaction-stage.ts';

const LATE = 0.15;
const LATE_MAX_MS = 300;

export async function transactionSteps(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, TRANSACTION_PROPERTIES);
  const { random, oracle, nodes, time } = cluster;
  await cluster.form();
  const topic = startTransactions(cluster, seed % 3 === 2 ? OFTEN_COMPACTED : {});
  for (const wanted of STEPS) {
    for (const node of nodes) delayMessages(cluster, node);
    let fault: Promise<void> | undefined;
    oracle.transactions.onStep = (step, broker, group) => {
      if (step === wanted) fault ??= strike(cluster, nodes[broker - 1]!, group);
    };
    await cluster.until(() => fault !== undefined, STEP_MS, `No transaction gets to its ${wanted}`);
    await cluster.settle(fault!, STEP_MS, 'A fault does not end');
    await cluster.until(() => nodes.every(({ state }) => state === 'running'), STEP_MS, 'A broker does not start');
    await time.runFor(random.below(1_000));
  }
  await cluster.settle(topic.stop(), STEP_MS, 'The last transactions do not end');
  await cluster.settle(topic.readLast(), STEP_MS, 'What is committed cannot be read to the end');
}

async function strike(cluster: StoryCluster, node: SimulatedNode, group: number): Promise<void> {
  const { random, nodes, client, network } = cluster;
  // Before any message is sent, or after some.
  await client.sleep(random.pick([0, 0, 1, 5]) * random.next());
  const fault = random.pick(['kill', 'killAll', 'isolate', 'pause', 'handOver'] as const);
  const dead = nodes.filter((each) => fault === 'killAll' || (fault === 'kill' && each === node));
  for (const each of dead) each.crash(random, random.chance(0.5));
  if (fault === 'isolate') cluster.isolate(node);
  if (fault === 'pause') node.pause();
  if (fault === 'handOver') {
    const heir = random.pick(nodes.filter((each) => each !== node));
    await node.driver?.get(groupId(group))?.transferLeadership(brokerId(heir.brokerId));
  }
  await client.sleep(random.below(2_500));
  network.heal();
  if (fault === 'pause') node.resume();
  for (const each of dead) each.start();
}

function delayMessages({ random, client }: StoryCluster, node: SimulatedNode): void {
  intercept(node, async (service, send) => {
    if ((service !== END_SERVICE && service !== JOIN_SERVICE) || !random.chance(LATE)) return send();
    const later = client.sleep(random.below(LATE_MAX_MS));
    if (random.chance(0.3)) return send().finally(() => later);
    later.then(send).catch(() => undefined);
    return send();
  });
}
