/**
 * A partition is recovered from a replica that has a transaction's records but not its marker. The producer begins the
 * next transaction before the recovery has ended the old one. No acknowledged commit may then be aborted.
 */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { endOrphanedTransactions, planRecovery, recoverGroups } from '../cluster/recovery-operator.ts';
import { ledgerRecord } from '../cluster/transactions/transaction-ledger.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';
import { TransactionScene } from './transaction-scene.ts';
import { STEP_MS, TRANSACTION_PROPERTIES } from './transaction-stage.ts';

const TOPIC = 'orders';

export async function recoveredMarker(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, TRANSACTION_PROPERTIES);
  cluster.stepMs = STEP_MS;
  const { time, random, oracle, client } = cluster;
  await cluster.form();
  const scene = new TransactionScene(cluster, TOPIC, false);
  const producer = await cluster.step(scene.producer());
  const survivor = cluster.nodes[0]!;
  const lost = [await cluster.join(), await cluster.join()];
  const lostIds = lost.map(({ brokerId }) => brokerId);
  await cluster.createTopic(TOPIC, [], [...lostIds, survivor.brokerId]);

  await cluster.step(scene.write(producer, 1));
  await time.runFor(1_000);
  await cluster.step(survivor.stop());
  await time.runFor(3_000);
  await cluster.step(scene.commit(producer));
  await time.runFor(1_000);
  for (const node of lost) node.crash(random, true);
  survivor.start();
  await time.runFor(8_000);
  const { groupId, lastIndex } = cluster.replicaOf(survivor, TOPIC)!;
  oracle.rewound(groupId, lastIndex, 1);
  oracle.transactions.losesMarkers(groupId);

  const [planned] = (await cluster.step(planRecovery(client, lostIds))).partitions;
  if (planned?.endOffset !== 1 || planned.stableOffset !== 0)
    throw new Violation(`The plan does not name the open transaction: ${JSON.stringify(planned)}`);
  await cluster.step(recoverGroups(client, lostIds));
  const isTaken = (await cluster.step(producer.write(0, [ledgerRecord(2)]))).errorCode === ErrorCode.NONE;
  await cluster.step(endOrphanedTransactions(client));
  await cluster.step(isTaken ? scene.commit(producer) : scene.abort(producer));
  await cluster.step(scene.expect('A new epoch', producer.init()));
  await cluster.step(scene.write(producer, 3));
  await cluster.step(scene.commit(producer));
  await cluster.step(scene.expectValues(isTaken ? [2, 3] : [3]));
}
