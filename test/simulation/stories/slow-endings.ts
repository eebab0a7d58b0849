/** What happens between the decision of a transaction and its markers, when these take long. */

import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { END_SERVICE } from '../../../src/modules/transactions/transaction-messages.ts';
import { playScenes, type TransactionScene } from './transaction-scene.ts';
import { intercept } from './transaction-stage.ts';

export function slowEndings(seed: number): Promise<void> {
  return playScenes(seed, { nextEpoch, zombieAborts, twoNewcomers, takeOver, deletedTopic, slowDisks });
}

/** The next transaction's batch meets the last one still open in its partition. */
async function nextEpoch(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer({ isRenewing: true });
  await scene.write(producer, 1);
  const release = scene.hold(END_SERVICE, 'requests');
  await scene.commit(producer);
  await Promise.all([scene.write(producer, 2), scene.pause().then(release)]);
  await scene.abort(producer);
  await scene.expectValues([1]);
}

async function zombieAborts(scene: TransactionScene): Promise<void> {
  const zombie = await scene.producer({ isRenewing: true });
  await scene.write(zombie, 1);
  const release = scene.hold(END_SERVICE, 'requests');
  const successor = scene.producer();
  await scene.pause();
  await scene.expect('The abort of a zombie', zombie.end(false), ErrorCode.PRODUCER_FENCED);
  release();
  await successor;
  await scene.expectValues([]);
}

async function twoNewcomers(scene: TransactionScene): Promise<void> {
  await scene.write(await scene.producer(), 1);
  const release = scene.hold(END_SERVICE, 'requests');
  const first = scene.newcomer().initAttempt()(await scene.connect(TRANSACTION_STATE_TOPIC));
  await scene.pause();
  const [producer] = await Promise.all([scene.producer(), scene.pause().then(release)]);
  await scene.expect('An InitProducerId that was repeated', first, ErrorCode.CONCURRENT_TRANSACTIONS);
  await scene.write(producer, 2);
  await scene.commit(producer);
  await scene.expectValues([2]);
}

/** The producer has its answer and asks for nothing more. */
async function takeOver(scene: TransactionScene): Promise<void> {
  const { cluster } = scene;
  const producer = await scene.producer();
  await scene.write(producer, 1);
  const old = cluster.leaderOf(TRANSACTION_STATE_TOPIC)!;
  intercept(old, (service, send) => (service === END_SERVICE ? Promise.reject(new Error('Lost')) : send()));
  await scene.commit(producer);
  await scene.moveLeader(TRANSACTION_STATE_TOPIC, cluster.nodes.find((node) => node !== old)!);
  await scene.expectValues([1]);
  intercept(old, (_, send) => send());
}

async function deletedTopic(scene: TransactionScene): Promise<void> {
  const { cluster, name } = scene;
  const producer = await scene.producer();
  await scene.write(producer, 1);
  cluster.oracle.transactions.deleted(cluster.groupIdOf(name)!);
  while (!(await cluster.askToDelete(name))) await scene.pause();
  await scene.commit(producer);
  await scene.producer();
}

/** Every entry takes longer than a broker waits before it answers for its markers. */
async function slowDisks(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer();
  await scene.write(producer, 1);
  for (const node of scene.cluster.nodes) node.slowDiskMs = 450;
  await scene.commit(producer);
  while (scene.cluster.oracle.transactions.unsettled > 0) await scene.pause();
}
