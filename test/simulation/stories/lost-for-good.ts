/**
 * Two of three brokers are lost after running for a while without the third. The third, whose clock is wrong, is
 * recovered alone. Then the two old disks return together, as a majority of the old cluster, before they are wiped.
 */
import type { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { IdentityError } from '../../../src/raft/identity/identity-error.ts';
import { METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { imageOf } from '../cluster/node-image.ts';
import { findingsOf, planRecovery, recover } from '../cluster/recovery-operator.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;
const KEPT = 5;
const DAY_MS = 86_400_000;

export async function lostForGood(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, [1, 1, 1], { 'log.retention.check.interval.ms': '500' });
  const { random, time, client, nodes } = cluster;
  const [survivor, ...victims] = random.shuffle(nodes) as [SimulatedNode, SimulatedNode, SimulatedNode];
  const lost = victims.map(({ brokerId }) => brokerId).sort();
  const append = (): Promise<void> => cluster.append(TOPIC, random.bytes(100), STEP_MS, 'A record is not acknowledged');
  await cluster.form();
  await cluster.createTopic(TOPIC);
  for (let i = 0; i < KEPT; i++) await append();
  await time.runFor(1_000);

  await cluster.settle(survivor.stop(), STEP_MS, 'A broker does not stop');
  for (const node of [...victims, ...victims]) await cluster.moveLeader(TOPIC, node);
  await append();
  const lostEpoch = cluster.replicaOf(victims[0], TOPIC)!.currentTerm;
  const lostProducerId = await producerIdFrom(cluster, victims[0]);
  for (const node of victims) node.crash(random, true);
  survivor.jumpClock(40 * DAY_MS);
  survivor.start();
  await time.runFor(5_000);

  const findings = await cluster.settle(findingsOf(client, survivor.port), STEP_MS, 'Doctor does not answer');
  if (!findings.some(({ remedy }) => remedy.includes(`flotilla recover --lost ${lost.join(',')}`))) {
    throw new Violation('Doctor does not name the command');
  }
  const blocked = await cluster.settle(planRecovery(client, lost.slice(1)), STEP_MS, 'There is no plan');
  if ([blocked.metadata, ...blocked.partitions].some((group) => group?.action !== 'blocked')) {
    throw new Violation('A recovery is planned without a broker that may still have its data');
  }
  const plan = await cluster.settle(planRecovery(client, lost), STEP_MS, 'There is no plan');
  const [partition] = plan.partitions;
  if (partition?.broker !== survivor.brokerId || partition.isComplete || partition.endOffset !== KEPT) {
    throw new Violation(`The plan is ${JSON.stringify(partition)}`);
  }
  for (const group of survivor.driver!.all()) {
    cluster.oracle.rewound(group.groupId, group.lastIndex, group.groupId === METADATA_GROUP_ID ? 0 : KEPT);
  }
  await cluster.settle(recover(client, lost), STEP_MS, 'The recovery does not end');
  await append();
  if (cluster.replicaOf(survivor, TOPIC)!.currentTerm <= lostEpoch) {
    throw new Violation('Clients know a later leader epoch than that of the recovered partition');
  }
  if ((await producerIdFrom(cluster, survivor)) <= lostProducerId) throw new Violation('A producer id is given twice');
  await time.runFor(3_000);
  if ((cluster.replicaOf(survivor, TOPIC)!.stateMachine as PartitionStateMachine).log.startOffset > 0) {
    throw new Violation("The survivor's wrong clock deletes records");
  }

  const refused = new Set<SimulatedNode>();
  cluster.onFailed = (node, error) => {
    if (!victims.includes(node) || !(error instanceof IdentityError)) return false;
    refused.add(node);
    node.crash(random, false);
    return true;
  };
  // The second time, no peer is running to reject them.
  for (const isAlone of [false, true]) {
    if (isAlone) survivor.crash(random, true);
    refused.clear();
    for (const node of victims) node.start();
    const isServing = (): boolean => victims.some(({ state }) => state === 'running');
    await cluster.until(() => refused.size === 2 || isServing(), STEP_MS, 'The lost brokers neither start nor stop');
    if (isServing()) throw new Violation('A broker that was declared lost serves clients');
  }

  for (const node of victims) node.wipe(random);
  for (const node of nodes) node.start();
  const isWhole = (): boolean =>
    cluster.replicaOf(cluster.leaderOf(TOPIC) ?? survivor, TOPIC)?.inSyncBrokers.length === 3 &&
    survivor.driver?.get(METADATA_GROUP_ID)?.membership.voters.length === 3 &&
    imageOf(survivor)?.topics.get(TOPIC)?.partitions[0]?.removing.length === 0;
  await cluster.until(isWhole, STEP_MS, 'The cluster does not get its three replicas back');
  await time.runFor(1_000);
  survivor.crash(random, true);
  await append();
}

function producerIdFrom(cluster: StoryCluster, node: SimulatedNode): Promise<number> {
  const ask = async (): Promise<number | undefined> => {
    const connection = await cluster.client.connect(node.port);
    const body = { transactionalId: null, transactionTimeoutMs: 60_000 };
    const answer = await connection?.request(initProducerIdApi, 1, body, 5_000).finally(() => connection.close());
    return answer?.errorCode === ErrorCode.NONE ? answer.producerId : undefined;
  };
  return cluster.retry(ask, STEP_MS, 'There is no producer id');
}
