/** Several brokers on each host. No partition and no quorum may have two members on one host. */
import { brokersOf } from '../../../src/broker/cluster/brokers-of.ts';
import { isMoving } from '../../../src/broker/cluster/is-moving.ts';
import { MetadataStateMachine } from '../../../src/broker/cluster/metadata-state-machine.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { newestImage } from '../cluster/node-image.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { askUntil, PHASE_MS } from './ask-until.ts';
import { MovingTopic, STEP_MS } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

const REPLACE_AFTER_MS = 4_000;

/**
 * Three hosts get a second broker each. One host dies while partitions change lanes, and stays dead for longer than
 * auto.replace.after.ms. Then a fourth host takes its place, and is drained when the dead one is back.
 */
export async function hostLost(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.replace.after.ms': `${REPLACE_AFTER_MS}` });
  const { nodes, random, client, hosts } = cluster;
  for (const [at, host] of [...'abcabcdd'].entries()) hosts.set(at + 1, host);
  watchHosts(cluster);
  const on = (host: string): SimulatedNode[] => nodes.filter(({ brokerId }) => hosts.get(brokerId) === host);
  await cluster.form();
  const topic = await MovingTopic.create(
    cluster,
    Array.from({ length: 4 }, () => random.shuffle([1, 2, 3])),
  );
  for (let count = 0; count < 3; count++) await cluster.join();
  await askUntil(
    cluster,
    { command: 'rebalance' },
    (status) => !status.isMoving && status.brokers.every(({ held }) => held === 2),
  );
  if (!topic.placements.map(brokersOf).every((ids) => ids.every((id) => id <= 3) || ids.every((id) => id > 3))) {
    throw new Violation('A partition is not in one lane');
  }
  await create(cluster, 'crowded', [1, 4, 2], ErrorCode.INVALID_REPLICA_ASSIGNMENT);

  const lost = random.pick([...'abc']);
  for (const partition of topic.placements.keys()) {
    await cluster.step(
      topic.askToMove(
        partition,
        [1, 2, 3].map((id) => id + 3 * random.below(2)),
      ),
    );
  }
  await cluster.step(client.sleep(random.below(200)));
  for (const node of on(lost)) node.crash(random, true);
  await topic.expectProgress('Two hosts of three accept no records');
  await cluster.step(client.sleep(3 * REPLACE_AFTER_MS));
  await create(cluster, 'meanwhile', undefined, ErrorCode.NONE);

  for (let count = 0; count < 2; count++) await cluster.join();
  const isEmpty =
    (host: string): Parameters<typeof askUntil>[2] =>
    ({ brokers }) =>
      brokers.every(({ broker, held, votes }) => hosts.get(broker) !== host || (held === 0 && !votes));
  await askUntil(cluster, { command: 'status' }, isEmpty(lost));
  for (const node of on(lost)) node.start();
  await askUntil(cluster, { command: 'drain-host', host: 'd' }, isEmpty('d'));
  for (const node of [...on('d'), ...on(random.pick([...'abc']))]) node.crash(random, true);
  await topic.expectWhole();
}

/** A broker returns with the host of another one. The cluster moves a replica and a vote to a fourth host. */
export async function hostRenamed(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.rebalance.enable': 'false' });
  const { nodes, random, hosts } = cluster;
  for (const [at, host] of [...'abcd'].entries()) hosts.set(at + 1, host);
  await cluster.form();
  const topic = await MovingTopic.create(cluster, [
    [1, 2, 3],
    [3, 2, 1],
  ]);
  await cluster.join();
  const renamed = random.pick(nodes.slice(1, 3));
  renamed.crash(random, true);
  hosts.set(renamed.brokerId, 'a');
  renamed.start();
  const isApart = (ids: readonly number[]): boolean => new Set(ids.map((id) => hosts.get(id))).size === 3;
  const areReplicasApart = (): boolean => topic.placements.every((each) => !isMoving(each) && isApart(brokersOf(each)));
  await cluster.until(areReplicasApart, STEP_MS, 'Two replicas stay on one host');
  await askUntil(cluster, { command: 'status' }, ({ brokers }) => {
    const voters = brokers.filter(({ votes }) => votes).map(({ broker }) => broker);
    return voters.length === 3 && isApart(voters);
  });
  for (const node of [nodes[0]!, renamed]) node.crash(random, true);
  await topic.expectWhole();
}

async function create(
  cluster: StoryCluster,
  name: string,
  brokerIds: readonly number[] | undefined,
  expected: ErrorCode,
): Promise<void> {
  const { client, nodes } = cluster;
  const assignments = brokerIds === undefined ? [] : [{ partitionIndex: 0, brokerIds }];
  const topics = [
    { name, numPartitions: brokerIds === undefined ? 2 : -1, replicationFactor: -1, assignments, configs: [] },
  ];
  const attempt = async (): Promise<true | undefined> => {
    const answer = await client.ask(createTopicsApi, 4, { topics, timeoutMs: 1_000, validateOnly: false });
    client.switchBroker();
    const isThere = newestImage(nodes)?.topics.has(name) === true;
    return isThere || answer?.topics[0]?.errorCode === expected || undefined;
  };
  await cluster.retry(attempt, PHASE_MS, `The creation of ${name} is not answered`);
  const factor = newestImage(nodes)?.topics.get(name)?.partitions[0]?.replicas.length;
  if (factor !== (expected === ErrorCode.NONE ? 3 : undefined))
    throw new Violation(`Topic ${name} has ${factor} replicas`);
}

/** Checks every applied metadata state, and the voters of all groups whenever a message is sent. */
function watchHosts(cluster: StoryCluster): void {
  const { network, nodes, hosts } = cluster;
  const check = (subject: string, members: readonly { readonly brokerId: number }[]): void => {
    const ids = members.map(({ brokerId }) => brokerId);
    if (new Set(ids.map((id) => hosts.get(id))).size === ids.length) return;
    cluster.fail(new Violation(`${subject} has two members on one host: brokers ${ids}`));
  };
  cluster.onReplica = (_node, _group, stateMachine) => {
    if (!(stateMachine instanceof MetadataStateMachine)) return;
    stateMachine.onImageChanged(({ topics }) => {
      for (const { name, partitions } of topics.values()) {
        for (const { partition, replicas } of partitions) check(`Partition ${name}-${partition}`, replicas);
      }
    });
  };
  const { onSend } = network;
  network.onSend = (from, ...rest) => {
    onSend?.(from, ...rest);
    for (const { groupId, membership, role } of nodes[from - 1]?.driver?.all() ?? []) {
      if (role !== 'leader') continue;
      // Each half of a joint configuration is a quorum of its own.
      for (const voters of [membership.voters, membership.votersOutgoing]) check(`Group ${groupId}`, voters);
    }
  };
}
