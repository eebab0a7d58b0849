/** Several brokers on each host. No partition and no quorum may have two members on one host. */
import { brokersOf, isMoving } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import { MetadataStateMachine } from '../../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { createPartitionsApi } from '../../../src/kafka-protocol/messages/create-partitions.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { brokerId } from '../../../src/std/brands.ts';
import { MapObjectStore } from '../../fakes/map-object-store.ts';
import { newestImage } from '../cluster/node-image.ts';
import { recover } from '../cluster/recovery-operator.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { askUntil, PHASE_MS } from './ask-until.ts';
import { MovingTopic, STEP_MS } from './moving-topic.ts';
import { backUp, restore } from './restored-cluster.ts';
import { StoryCluster } from './story-cluster.ts';

const REPLACE_AFTER_MS = 4_000;
/** The default raft.liveness.timeout.ms, and a little for the driver to act. */
const NOTICE_MS = 1_100;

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

/**
 * One host has most of the brokers, and gets replicas from a restore, an auto-created topic and added partitions. Then
 * the other two hosts are lost, and the cluster is recovered.
 */
export async function unequalHosts(seed: number): Promise<void> {
  const store = new MapObjectStore('s3://backups');
  await backUp(new StoryCluster(seed), store);
  const cluster = new StoryCluster(seed + 1, undefined, { 'auto.create.topics.enable': 'true', 'num.partitions': '3' });
  const { nodes, random, client, hosts, backups } = cluster;
  for (const [at, host] of [...'abcaab'].entries()) hosts.set(at + 1, host);
  for (const [key, { content }] of store.objects) backups.change(key, content);
  watchHosts(cluster);
  cluster.ignoreHistory();
  await cluster.form();
  for (let count = 0; count < 3; count++) await cluster.join();
  await cluster.retry(() => restore(cluster), STEP_MS, 'The restore does not start');
  await cluster.until(() => newestImage(nodes)?.restored?.isComplete === true, STEP_MS, 'The restore does not end');

  const askFor = (count: number, request: () => Promise<unknown>): Promise<true> => {
    const has = (): true | undefined =>
      newestImage(nodes)?.topics.get('auto')?.partitions.length === count || undefined;
    return cluster.retry(() => request().then(has), STEP_MS, `The topic does not get ${count} partitions`);
  };
  await askFor(3, () => client.ask(metadataApi, 8, { topics: [{ name: 'auto' }], allowAutoTopicCreation: true }));
  const topics = [{ name: 'auto', count: 6, assignments: null }];
  await askFor(6, () => client.ask(createPartitionsApi, 1, { topics, timeoutMs: 1_000, validateOnly: false }));
  await cluster.append('auto', random.bytes(100), STEP_MS, 'A record is not acknowledged');

  const lost = nodes.filter((node) => hosts.get(node.brokerId) !== 'a');
  for (const node of lost) node.crash(random, true);
  await cluster.time.runFor(3_000);
  const ids = lost.map((node) => node.brokerId);
  await cluster.settle(recover(client, ids), STEP_MS, 'The recovery does not end');
  await cluster.append('auto', random.bytes(100), STEP_MS, 'The recovered partition accepts no record');
  for (const node of lost) node.wipe(random);
  for (const node of lost) node.start();
  await askUntil(
    cluster,
    { command: 'status' },
    ({ isMoving, brokers }) => !isMoving && brokers.filter(({ votes }) => votes).length === 3,
  );
}

/**
 * The brokers of a second lane exchange slow heartbeats until a partition moves to them. None may count as dead before
 * that, and a frozen one must be noticed within the liveness timeout afterwards.
 */
export async function idleLane(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.rebalance.enable': 'false' });
  const { nodes, random, hosts, time } = cluster;
  for (const [at, host] of [...'abcabc'].entries()) hosts.set(at + 1, host);
  await cluster.form();
  const topic = await MovingTopic.create(cluster, [[1, 2, 3]]);
  const lane = [await cluster.join(), await cluster.join(), await cluster.join()];
  await time.runFor(2_000);
  // Too short for the liveness timeout, unless it is counted from the last slow heartbeat.
  for (const node of lane) {
    node.pause();
    await time.runFor(700);
    node.resume();
    await time.runFor(1_000);
  }
  if (nodes.some(({ driver }) => driver!.metrics.peersDied > 0)) throw new Violation('A live broker counts as dead');

  await cluster.step(topic.askToMove(0, [4, 5, 6]));
  const hasMoved = (): boolean =>
    topic.placements.every((each) => !isMoving(each) && brokersOf(each).includes(brokerId(4)));
  await cluster.until(hasMoved, STEP_MS, 'The partition does not move');
  await time.runFor(1_000 + random.below(1_000));
  const [frozen, witness] = random.shuffle(lane) as [SimulatedNode, SimulatedNode];
  frozen.pause();
  const isNoticed = (): boolean => !witness.driver!.isBrokerLive(brokerId(frozen.brokerId));
  await cluster.until(isNoticed, NOTICE_MS, 'A frozen fellow voter is noticed late');
  frozen.resume();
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
