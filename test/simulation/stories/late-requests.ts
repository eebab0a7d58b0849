/** Transactional requests that arrive after their transaction ended or their connection was abandoned. */

import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { JOIN_SERVICE } from '../../../src/modules/transactions/transaction-messages.ts';
import { AGED } from '../cluster/transactions/aged-ids.ts';
import { ledgerRecord } from '../cluster/transactions/transaction-ledger.ts';
import { playScenes, type TransactionScene } from './transaction-scene.ts';

export function lateRequests(seed: number): Promise<void> {
  return playScenes(seed, { lateEnd, lateInit, lateFirstBatch, repeatedEnd, timedOut });
}

/** The commit of the first transaction would commit the second. */
async function lateEnd(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer({ isRenewing: false });
  const givenUp = await scene.connect(TRANSACTION_STATE_TOPIC);
  await scene.write(producer, 1);
  const delayed = producer.endAttempt(true);
  producer.disconnect();
  await scene.commit(producer);
  await scene.write(producer, 2);
  await delayed(givenUp).catch(() => undefined);
  await scene.abort(producer);
  await scene.expectValues([1]);
}

/** A late InitProducerId must not fence its retry, but a real successor on an older connection must succeed. */
async function lateInit(scene: TransactionScene): Promise<void> {
  const givenUp = await scene.connect(TRANSACTION_STATE_TOPIC);
  const successor = scene.newcomer();
  await successor.coordinator.get();
  const producer = await scene.producer();
  await scene.write(producer, 1);
  await scene.newcomer().initAttempt()(givenUp);
  await scene.commit(producer);
  await scene.expect('A successor', successor.init());
  await scene.write(producer, 2, ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.PRODUCER_FENCED);
}

/** The coordinator's approval of a first batch reaches the partition after the abort marker. */
async function lateFirstBatch(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer();
  const release = scene.hold(JOIN_SERVICE, 'answers');
  const written = producer.write(0, [ledgerRecord(1)]);
  await scene.pause();
  await scene.abort(producer);
  release();
  await written;
  await scene.expectValues([]);
}

/** Includes the EndTxn that exhausts the epochs of a producer id. */
async function repeatedEnd(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer({ transactionalId: `${AGED}writer`, isRenewing: true });
  const { producerId } = producer.identity;
  const values = [1, 2, 3, 4];
  for (const value of values) {
    await scene.write(producer, value);
    await producer.endAttempt(true)(await scene.connect(TRANSACTION_STATE_TOPIC));
    await scene.commit(producer);
  }
  if (producer.identity.producerId === producerId) throw new Error('The epochs were not used up');
  await scene.expectValues(values);
}

/** The rest of a timed-out transaction must not open a new one, and its producer continues without a restart. */
async function timedOut(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer({ timeoutMs: 500 });
  await scene.write(producer, 1);
  await scene.pause(700);
  await scene.write(producer, 2, ErrorCode.INVALID_PRODUCER_EPOCH);
  await scene.abort(producer);
  if (!producer.options.isRenewing) await scene.expect('The owner', producer.init());
  await scene.write(producer, 3);
  await scene.commit(producer);
  await scene.expectValues([3]);
}
