import { describe, expect, it } from 'vitest';
import { Ledger, violations } from './ledger.ts';

function verdict(acknowledged: string[], read: [number, string][]) {
  const ledger = new Ledger();
  ledger.acknowledged.push(...acknowledged);
  for (const value of acknowledged) ledger.exactlyOnce.set(value, 'producer');
  return ledger.verify(read.map(([offset, value]) => ({ partition: 'orders/0', offset, value })));
}

describe('Ledger', () => {
  it('accepts a log with all acknowledged records and some unacknowledged ones', () => {
    const result = verdict(
      ['a', 'b'],
      [
        [0, 'a'],
        [1, 'x'],
        [2, 'b'],
      ],
    );
    expect(violations(result)).toEqual([]);
    expect(result).toMatchObject({ acknowledged: 2, readBack: 2, unacknowledgedPresent: 1 });
  });
  it('demands order only within a partition, and one copy only of exactly-once values', () => {
    const ledger = new Ledger();
    ledger.acknowledged.push('a', 'b', 'retried');
    ledger.exactlyOnce.set('a', 'producer').set('b', 'producer');
    const result = ledger.verify([
      { partition: 'orders/0', offset: 0, value: 'b' },
      { partition: 'orders/1', offset: 0, value: 'retried' },
      { partition: 'orders/1', offset: 1, value: 'a' },
      { partition: 'orders/0', offset: 1, value: 'retried' },
    ]);
    expect(violations(result)).toEqual([]);
    expect(result.allowedDuplicates).toBe(1);
  });
  it('finds a record of an aborted transaction, and allows the gaps of markers', () => {
    const ledger = new Ledger();
    ledger.aborted.add('a');
    const result = ledger.verify([{ partition: 'transfers/0', offset: 3, value: 'a' }], () => true);
    expect(violations(result)).toEqual(['1 records of aborted transactions read']);
  });
  it('finds a loss', () =>
    expect(violations(verdict(['a', 'b'], [[0, 'a']]))).toEqual(['1 acknowledged records lost']));
  it('finds a duplicate', () =>
    expect(
      violations(
        verdict(
          ['a'],
          [
            [0, 'a'],
            [1, 'a'],
          ],
        ),
      ),
    ).toEqual(['1 records duplicated']));
  it('finds reordering', () =>
    expect(
      violations(
        verdict(
          ['a', 'b'],
          [
            [0, 'b'],
            [1, 'a'],
          ],
        ),
      ),
    ).toEqual(['1 records reordered']));
  it('finds a gap', () =>
    expect(
      violations(
        verdict(
          ['a', 'b'],
          [
            [0, 'a'],
            [2, 'b'],
          ],
        ),
      ),
    ).toEqual(['offsets are not dense']));
});
