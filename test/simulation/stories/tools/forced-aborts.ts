/**
 * An operator sends markers to one partition of transactions that also commit a group's offset. Each transaction must
 * end the same way in both places, and the response must say whether it was aborted.
 */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { describeProducersApi } from '../../../../src/kafka-protocol/messages/describe-producers.ts';
import {
  type WriteTxnMarkersRequest,
  writeTxnMarkersApi,
} from '../../../../src/kafka-protocol/messages/write-txn-markers.ts';
import { ABORT_SERVICE } from '../../../../src/modules/transactions/forced-aborts.ts';
import { END_SERVICE } from '../../../../src/modules/transactions/transaction-messages.ts';
import type { TransactionalProducer } from '../../cluster/transactions/transactional-producer.ts';
import { Violation } from '../../raft-oracle.ts';
import { playScenes, type TransactionScene } from '../transaction-scene.ts';
import { STEP_MS } from '../transaction-stage.ts';

const ABORTED = [ErrorCode.PRODUCER_FENCED, ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.TRANSACTION_ABORTABLE];

type Marker = Partial<WriteTxnMarkersRequest['markers'][number]>;

export function forcedAborts(seed: number): Promise<void> {
  return playScenes(seed, { wholeTransaction, rejectedMarkers, decidedCommit, lateAbort, races, lostCoordinator });
}

/** Opens a transaction with a record and an offset of the same value. Returns the marker that the tool would send. */
async function begin(scene: TransactionScene, producer: TransactionalProducer, value: number): Promise<Marker> {
  await scene.write(producer, value);
  await scene.expect('An offset', producer.commitPosition({ groupId: scene.name, offset: value }));
  const topics = [{ name: scene.name, partitionIndexes: [0] }];
  const response = await (await scene.connect(scene.name)).request(describeProducersApi, 0, { topics }, STEP_MS);
  const open = response.topics[0]!.partitions[0]!.activeProducers.find((each) => each.currentTxnStartOffset >= 0)!;
  return { producerId: open.producerId, producerEpoch: open.producerEpoch, coordinatorEpoch: open.coordinatorEpoch };
}

async function send(scene: TransactionScene, marker: Marker): Promise<number> {
  const topics = [{ name: scene.name, partitionIndexes: [0] }];
  const markers = [
    { producerId: -1, producerEpoch: -1, coordinatorEpoch: 0, transactionResult: false, topics, ...marker },
  ];
  const response = await (await scene.connect(scene.name)).request(writeTxnMarkersApi, 2, { markers }, STEP_MS);
  return response.markers[0]!.topics[0]!.partitions[0]!.errorCode;
}

async function expectCommitted(scene: TransactionScene, values: readonly number[]): Promise<void> {
  await scene.expectValues(values);
  await scene.expectPosition(values.at(-1) ?? 0);
}

async function wholeTransaction(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer();
  const marker = await begin(scene, producer, 1);
  await scene.expect('An abort', send(scene, marker));
  await scene.expect('The commit of an aborted transaction', producer.end(true), ...ABORTED);
  await expectCommitted(scene, []);
  await scene.expect('A new epoch', producer.init());
  await begin(scene, producer, 2);
  await scene.expect('An abort with a stale epoch', send(scene, marker), ErrorCode.INVALID_PRODUCER_EPOCH);
  await scene.commit(producer);
  await expectCommitted(scene, [2]);
}

async function rejectedMarkers(scene: TransactionScene): Promise<void> {
  const { cluster } = scene;
  const producer = await scene.producer();
  const first = await begin(scene, producer, 1);
  await scene.expect('A commit marker', send(scene, { ...first, transactionResult: true }), ErrorCode.INVALID_REQUEST);
  await scene.expect('An unknown producer', send(scene, { producerId: 4711 }), ErrorCode.INVALID_TXN_STATE);
  await scene.commit(producer);
  const term = cluster.replicaOf(cluster.leaderOf(TRANSACTION_STATE_TOPIC)!, TRANSACTION_STATE_TOPIC)!.currentTerm;
  const second = await begin(scene, producer, 2);
  if (first.coordinatorEpoch !== -1 || second.coordinatorEpoch !== term) {
    throw new Violation(
      `The coordinator epochs are ${first.coordinatorEpoch} and ${second.coordinatorEpoch} in term ${term}`,
    );
  }
  const stale = { ...second, coordinatorEpoch: term - 1 };
  await scene.expect('A stale coordinator', send(scene, stale), ErrorCode.TRANSACTION_COORDINATOR_FENCED);
  await scene.commit(producer);
  await expectCommitted(scene, [1, 2]);
}

/** The partition still shows the transaction as open. */
async function decidedCommit(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer();
  const marker = await begin(scene, producer, 1);
  const release = scene.hold(END_SERVICE, 'requests');
  const commit = scene.commit(producer);
  await scene.pause();
  await scene.expect('An abort after the decision', send(scene, marker), ErrorCode.INVALID_TXN_STATE);
  release();
  await commit;
  await expectCommitted(scene, [1]);
}

/** The abort reaches the coordinator during the next transaction of the same epoch. */
async function lateAbort(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer({ isRenewing: false });
  const marker = await begin(scene, producer, 1);
  const release = scene.hold(ABORT_SERVICE, 'requests');
  const abort = send(scene, marker);
  await scene.pause();
  await scene.commit(producer);
  await begin(scene, producer, 2);
  release();
  await scene.expect('A late abort', abort, ErrorCode.INVALID_TXN_STATE);
  await scene.commit(producer);
  await expectCommitted(scene, [1, 2]);
}

async function races(scene: TransactionScene): Promise<void> {
  const committed: number[] = [];
  for (let value = 1; value <= 8; value++) {
    const producer = await scene.producer();
    const marker = await begin(scene, producer, value);
    const delayMs = scene.cluster.random.next() * 2 * value;
    const [abort, commit] = await Promise.all([
      send(scene, marker),
      scene.pause(delayMs).then(() => producer.end(true)),
    ]);
    if ((abort === ErrorCode.NONE) === (commit.errorCode === ErrorCode.NONE)) {
      throw new Violation(`An abort gets ${abort}, and the commit of the same transaction ${commit.errorCode}`);
    }
    if (commit.errorCode === ErrorCode.NONE) committed.push(value);
  }
  await expectCommitted(scene, committed);
}

/** The tool retries until there is a new coordinator. */
async function lostCoordinator(scene: TransactionScene): Promise<void> {
  const { cluster, name } = scene;
  const producer = await scene.producer();
  const marker = await begin(scene, producer, 1);
  const coordinator = cluster.leaderOf(TRANSACTION_STATE_TOPIC)!;
  await scene.moveLeader(name, cluster.nodes.find((node) => node !== coordinator)!);
  coordinator.crash(cluster.random, true);
  let errorCode = await send(scene, marker);
  while (errorCode === ErrorCode.REPLICA_NOT_AVAILABLE) errorCode = await scene.pause().then(() => send(scene, marker));
  await scene.expect('An abort after a failover', Promise.resolve(errorCode));
  await scene.expect('The commit of an aborted transaction', producer.end(true), ...ABORTED);
  await expectCommitted(scene, []);
}
