/** Requests of the older transaction protocol that the network holds back until the next transaction is open. */
import type { Connection } from '../../../src/client/connection.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { endTxnApi } from '../../../src/kafka-protocol/messages/end-txn.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { VETO } from '../../../src/modules/transactions/commit-vetoes.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { ledgerRecord } from '../cluster/transactions/transaction-ledger.ts';
import type { Answer, TransactionalProducer } from '../cluster/transactions/transactional-producer.ts';
import { WireClient } from './kafkajs/wire-client.ts';
import { playScenes, type TransactionScene } from './transaction-scene.ts';

const OLDER = { isRenewing: false };

export function delayedTransactions(seed: number): Promise<void> {
  const scenes = {
    replacedConnection,
    unseenConflict,
    seenConflict,
    returnedCoordinator,
    returnedGroupCoordinator,
    movedKafkajs,
  };
  return playScenes(seed, scenes, { properties: { 'offsets.topic.num.partitions': '1' } });
}

/** The batch of the aborted transaction has the sequence that the partition expects next. */
async function replacedConnection(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer(OLDER);
  const gateway = new WireClient(scene.cluster, followerOf(scene, scene.name));
  const givenUp = await gateway.connect();
  await begin(scene, producer);
  await scene.abort(producer);
  await begin(scene, producer);
  await scene.expect('A batch', sendAsKafkajs(scene, await gateway.connect(), producer, 2, 0));
  await sendAsKafkajs(scene, givenUp, producer, 1, 1).catch(() => undefined);
  await scene.commit(producer);
  await scene.expectValues([2]);
}

/** kafkajs has timed out before the rejection arrives, retries elsewhere, and commits at a new coordinator. */
async function unseenConflict(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer(OLDER);
  const release = scene.hold(VETO.name, 'requests');
  void scene.pause(2_000).then(release);
  await conflict(scene, producer);
  await scene.moveLeader(TRANSACTION_STATE_TOPIC, followerOf(scene, TRANSACTION_STATE_TOPIC));
  await scene.expect('The commit', producer.end(true), ErrorCode.INVALID_TXN_STATE);
  await scene.expectValues([]);
}

/** A producer that sees the rejection aborts, and is not fenced. */
async function seenConflict(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer(OLDER);
  const connection = await conflict(scene, producer);
  await scene.abort(producer);
  await begin(scene, producer);
  await scene.expect('A batch', sendAsKafkajs(scene, connection, producer, 3, 0));
  await scene.commit(producer);
  await scene.expectValues([3]);
}

/** The commit of the first transaction would commit the second. */
async function returnedCoordinator(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer(OLDER);
  await scene.write(producer, 1);
  const delayed = producer.endAttempt(true);
  const givenUp = await whileAway(scene, TRANSACTION_STATE_TOPIC, async () => {
    await scene.commit(producer);
    await scene.write(producer, 2);
  });
  await delayed(givenUp).catch(() => undefined);
  await scene.abort(producer);
  await scene.expectValues([1]);
}

/** The offset of the aborted transaction would be committed, and skip input. */
async function returnedGroupCoordinator(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer(OLDER);
  const groupId = scene.name;
  await scene.expect('An offset', producer.commitPosition({ groupId, offset: 1 }));
  const delayed = producer.positionAttempt({ groupId, offset: 9 });
  const givenUp = await whileAway(scene, CONSUMER_OFFSETS_TOPIC, async () => {
    await scene.abort(producer);
    await scene.expect('An offset', producer.commitPosition({ groupId, offset: 2 }));
  });
  await delayed(givenUp).catch(() => undefined);
  await scene.commit(producer);
  await scene.expectPosition(2);
}

/** kafkajs tries a commit only once, on the connection that it has had to the new coordinator all along. */
async function movedKafkajs(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer(OLDER);
  await scene.write(producer, 1);
  const next = followerOf(scene, TRANSACTION_STATE_TOPIC);
  const connection = await new WireClient(scene.cluster, next).connect();
  await scene.moveLeader(TRANSACTION_STATE_TOPIC, next);
  const request = { transactionalId: scene.name, ...producer.identity, committed: true };
  await scene.expect(
    'The commit',
    connection.request(endTxnApi, 1, request).catch(() => ErrorCode.NETWORK_EXCEPTION),
  );
  await scene.expectValues([1]);
}

/** A batch of an aborted transaction arrives in the next, followed by a new one with its sequence. */
async function conflict(scene: TransactionScene, producer: TransactionalProducer): Promise<Connection> {
  const connection = await new WireClient(scene.cluster, followerOf(scene, scene.name)).connect();
  await begin(scene, producer);
  await scene.abort(producer);
  await begin(scene, producer);
  await scene.expect('The delayed batch', sendAsKafkajs(scene, connection, producer, 1, 0));
  await scene.expect('The new batch', sendAsKafkajs(scene, connection, producer, 2, 0), ErrorCode.INVALID_TXN_STATE);
  return connection;
}

/** Another broker leads the topic during `work`. Returns a connection to the leader from before. */
async function whileAway(scene: TransactionScene, topic: string, work: () => Promise<void>): Promise<Connection> {
  const first = scene.cluster.leaderOf(topic)!;
  const connection = await new WireClient(scene.cluster, first, { apiVersions: 3 }).connect();
  await scene.moveLeader(topic, followerOf(scene, topic));
  await work();
  await scene.moveLeader(topic, first);
  return connection;
}

async function begin(scene: TransactionScene, producer: TransactionalProducer): Promise<void> {
  await scene.expect('AddPartitionsToTxn', producer.joinAttempt(0)((await producer.coordinator.get())!));
}

async function sendAsKafkajs(
  { cluster, name }: TransactionScene,
  connection: Connection,
  { identity }: TransactionalProducer,
  value: number,
  baseSequence: number,
): Promise<Answer> {
  const batch = { ...identity, baseSequence, isTransactional: true };
  const request = new WireClient(cluster, cluster.nodes[0]!).produceRequest(name, ledgerRecord(value).value!, batch);
  const response = await connection.request(produceApi, 7, { ...request, transactionalId: name });
  return response.responses[0]!.partitionResponses[0]!;
}

function followerOf({ cluster }: TransactionScene, topic: string): SimulatedNode {
  return cluster.nodes.find((node) => node !== cluster.leaderOf(topic))!;
}
