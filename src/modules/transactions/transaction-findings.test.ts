import { expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import type { UnfinishedTransaction } from './transaction-coordinator.ts';
import { transactionFindings } from './transaction-findings.ts';

function findingsOf(transaction: Partial<UnfinishedTransaction>) {
  const broker = new FakeBroker();
  const partitions = [{ topicId: broker.addTopic('orders', [1]).topicId, partition: 0 }];
  const unfinished = () => [{ transactionalId: 'billing', timeoutMs: 900_000, partitions, ...transaction }];
  return [...transactionFindings({ cluster: broker.services.cluster, transactions: { unfinished } as never })];
}

test('a transaction hangs when it has been open for minutes', () => {
  expect(findingsOf({ status: 'ongoing', ageMs: 60_000, unchangedMs: 60_000 })).toEqual([]);
  expect(findingsOf({ status: 'ongoing', ageMs: 300_000, unchangedMs: 0 })).toMatchObject([
    {
      code: 'transaction-hanging',
      problem: 'The transaction of billing is open, for 5 minutes',
      consequence: expect.stringMatching(/in orders.* 600 s$/),
    },
  ]);
});

test('a decided transaction is timed from its decision', () => {
  expect(findingsOf({ status: 'committing', ageMs: 300_000, unchangedMs: 10 })).toEqual([]);
  expect(findingsOf({ status: 'committing', ageMs: 40_000, unchangedMs: 40_000 })).toMatchObject([
    { code: 'transaction-not-ending' },
  ]);
});

test('the suggested commands quote the id', () => {
  const transactionalId = '--execute; echo x';
  const remedyOf = (status: 'ongoing' | 'committing') =>
    findingsOf({ transactionalId, status, ageMs: 300_000, unchangedMs: 300_000 })[0]?.remedy;
  expect(remedyOf('ongoing')).toMatch(/ flotilla transactions abort -- '--execute; echo x'$/);
  expect(remedyOf('committing')).toMatch(/ flotilla transactions describe -- '--execute; echo x'$/);
});
