import { beforeEach, expect, test } from 'vitest';
import { type LedgerTransaction, TransactionLedger, type TransactionOutcome } from './transaction-ledger.ts';

let ledger: TransactionLedger;

beforeEach(() => {
  ledger = new TransactionLedger();
});

/** A transaction with one record at `offset` in each of two partitions. */
function transaction(outcome: TransactionOutcome, offset: number): LedgerTransaction {
  const begun = ledger.begin('writer');
  for (const partition of [0, 1]) begun.writes.push({ partition, offset, value: ledger.newValue(begun) });
  begun.outcome = outcome;
  return begun;
}

/** Checks the ledger against the records that a consumer found. */
function judge(...found: readonly LedgerTransaction['writes'][number][]): () => void {
  const of = (partition: number) => found.filter((write) => write.partition === partition);
  return () => ledger.judge(new Map([0, 1].map((partition) => [partition, of(partition)])));
}

test('accepts committed records, no aborted ones, and either for an unknown outcome', () => {
  const committed = transaction('committed', 0);
  transaction('aborted', 1);
  const unknown = transaction('unknown', 2);
  expect(judge(...committed.writes)).not.toThrow();
  expect(judge(...committed.writes, ...unknown.writes)).not.toThrow();
});

test('requires exactly one record for each input of a group', () => {
  const begun = ledger.begin('writer', { group: 'g', next: 0 });
  const writes = [0, 1].map((offset) => ({ partition: 0, offset, value: ledger.newValue(begun) }));
  const judged = (count: number, next: number) => () =>
    ledger.judgeInputs(new Map([[0, writes.slice(-count)]]), 'g', next);
  expect(judged(2, 2)).not.toThrow();
  expect(judged(2, 1)).toThrow('g is at input 1, and 2 records were made');
  expect(judged(1, 1)).toThrow('1 instead of 0');
});

test('finds torn, missing, aborted, duplicated and unknown records', () => {
  const committed = transaction('committed', 0);
  const aborted = transaction('aborted', 1);
  const unknown = transaction('unknown', 2);
  expect(judge()).toThrow('0 of 2 records are there');
  expect(judge(committed.writes[0]!)).toThrow('1 of 2 records are there');
  expect(judge(...committed.writes, ...aborted.writes)).toThrow('2 of 2 records are there');
  expect(judge(...committed.writes, unknown.writes[1]!)).toThrow('1 of 2 records are there');
  expect(judge(...committed.writes, { ...committed.writes[0]!, offset: 9 })).toThrow('Value 0 is at 0/0 and at 0/9');
  expect(() => ledger.check(0, aborted.writes[0]!)).toThrow('aborted');
  expect(() => ledger.check(0, { offset: 3, value: 99 })).toThrow('nobody wrote');
});
