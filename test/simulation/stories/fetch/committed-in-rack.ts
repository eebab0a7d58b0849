/**
 * A read_committed consumer with a session reads transactions from a follower, whose disk is slow. It must get exactly
 * the records that the markers at the leader say are committed.
 */
import { isDeepStrictEqual } from 'node:util';
import { LedgerReader } from '../../cluster/transactions/ledger-reader.ts';
import { ledgerValues, type ReadValue } from '../../cluster/transactions/transaction-ledger.ts';
import { TRANSACTIONAL } from '../../cluster/transactions/transactional-topic.ts';
import { Violation } from '../../raft-oracle.ts';
import { STEP_MS, startTransactions, TRANSACTION_PROPERTIES } from '../transaction-stage.ts';
import { RackStage } from './rack-stage.ts';

export async function committedInRack(seed: number): Promise<void> {
  const stage = new RackStage(seed, TRANSACTION_PROPERTIES);
  const { cluster, leader, follower } = stage;
  await cluster.form();
  const transactions = startTransactions(cluster, {});
  await cluster.until(() => cluster.leaderOf(TRANSACTIONAL) !== undefined, STEP_MS, 'The topic is not created');
  await cluster.moveLeader(TRANSACTIONAL, leader);
  follower.slowDiskMs = 30;
  const values: ReadValue[] = [];
  const cursor = stage.cursor(TRANSACTIONAL, (batch) => batch.isControl || values.push(...ledgerValues(batch)));
  const { consumer } = stage.poll([cursor], { isolationLevel: 1 });
  await cluster.until(() => consumer.counts.followerReads >= 30, STEP_MS, 'The follower serves no transactions');
  await cluster.step(transactions.stop());

  const options = { client: cluster.client, topic: TRANSACTIONAL, partition: 0, fetchBytes: [500_000] };
  const reader = new LedgerReader({ ...options, isUncommitted: true });
  const committed = await cluster.step(reader.readToEnd());
  await cluster.until(() => cursor.offset >= reader.position, STEP_MS, 'A consumer does not reach the end');
  if (!isDeepStrictEqual(values, committed)) throw new Violation('A follower serves other records than were committed');
}
