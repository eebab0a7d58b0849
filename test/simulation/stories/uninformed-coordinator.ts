/** A transaction coordinator must not act on stale state. */

import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { brokerId, METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { imageOf } from '../cluster/node-image.ts';
import { ledgerRecord } from '../cluster/transactions/transaction-ledger.ts';
import { playScenes, type TransactionScene } from './transaction-scene.ts';

/** Broker 1 times out long after its followers do. */
const CLOCK_RATES = [0.3, 1, 1];

export async function uninformedCoordinator(seed: number): Promise<void> {
  await playScenes(seed, { deposed }, { clockRates: CLOCK_RATES });
  await playScenes(seed, { oldMetadata });
}

/** It is asked about a transaction that began at its successor. */
async function deposed(scene: TransactionScene): Promise<void> {
  const { cluster, name } = scene;
  const [old, ...others] = cluster.nodes;
  const producer = await scene.producer({ isRenewing: false });
  for (const topic of [name, TRANSACTION_STATE_TOPIC]) await scene.moveLeader(topic, old!);
  const toOld = await scene.connect(name);
  cluster.isolate(old!);
  while (cluster.leaderOf(TRANSACTION_STATE_TOPIC, others) === undefined) await scene.pause(10);
  const toSuccessor = await cluster.client.connect(cluster.leaderOf(TRANSACTION_STATE_TOPIC, others)!.port);
  await scene.expect('A partition', producer.joinAttempt(0)(toSuccessor!));
  if (cluster.replicaOf(old!, name)?.role !== 'leader') throw new Error('The old leader stepped down too early');
  const written = producer
    .writeAttempt(0, [ledgerRecord(1)])(toOld)
    .catch(() => ErrorCode.REQUEST_TIMED_OUT);
  await scene.expect(
    'A batch',
    written,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.NOT_ENOUGH_REPLICAS,
  );
}

/** It ends a transaction in a topic that it has not heard of. */
async function oldMetadata(scene: TransactionScene): Promise<void> {
  const { nodes, network, client } = scene.cluster;
  const topic = 'unheard';
  const producer = await scene.producer({ topic, isRenewing: true });
  const controller = nodes.find(({ driver }) => driver!.get(METADATA_GROUP_ID)!.isReady)!;
  const [coordinator, third] = nodes.filter((node) => node !== controller);
  await scene.moveLeader(TRANSACTION_STATE_TOPIC, coordinator!);
  // Another controller would bring the metadata up to date.
  controller.driver!.get(METADATA_GROUP_ID)!.transferLeadership = async () => false;
  network.block(brokerId(controller.brokerId), brokerId(coordinator!.brokerId));
  const assignments = [{ partitionIndex: 0, brokerIds: [third!.brokerId] }];
  const topics = [{ name: topic, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }];
  const toController = await client.connect(controller.port);
  await toController!.request(createTopicsApi, 4, { topics, timeoutMs: 300, validateOnly: false });
  await scene.write(producer, 1);
  await scene.commit(producer);
  if (imageOf(coordinator!)!.topics.has(topic)) throw new Error('The coordinator has heard of the topic');
  await scene.pause(3_000);
  network.heal();
  await scene.expectValues([1], topic);
}
