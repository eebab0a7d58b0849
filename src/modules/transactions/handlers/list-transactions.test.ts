import { expect, test } from 'vitest';
import { askHandler } from '../../../../test/fakes/ask-handler.ts';
import { FakeBroker } from '../../../../test/fakes/fake-broker.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { listTransactionsApi } from '../../../kafka-protocol/messages/list-transactions.ts';
import type { TransactionShard } from '../transaction-shard.ts';

const IDS = ['billing-1', 'billing-2', 'old-billing-1'];

test.each([
  [null, IDS],
  ['', IDS],
  ['billing-.*', ['billing-1', 'billing-2']],
  ['billing', []],
  ['billing-(', ErrorCode.INVALID_REGULAR_EXPRESSION],
])('ListTransactions filters whole ids by the pattern %j', async (transactionalIdPattern, expected) => {
  const broker = new FakeBroker();
  for (const transactionalId of IDS) {
    const shard = broker.transactions.shardOf(transactionalId) as TransactionShard;
    shard.init({ transactionalId, identity: undefined, timeoutMs: 1000, isGone: () => false }, () => undefined);
  }
  await broker.time.runFor(10);
  const response = askHandler(broker, listTransactionsApi, 2, {
    stateFilters: [],
    producerIdFilters: [],
    transactionalIdPattern,
  });
  await broker.time.runFor(10);
  const { errorCode, transactionStates } = await response;
  expect(errorCode || transactionStates.map(({ transactionalId }) => transactionalId)).toEqual(expected);
});
