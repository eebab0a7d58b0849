import { expect, test } from 'vitest';
import { lakeFindings } from './lake-findings.ts';

test.each([
  [
    'export-failing',
    lakeFindings([{ table: 'kafka.orders', status: { splitFields: [], lagMs: 0, problem: 'No' } } as never]),
  ],
  [
    'export-rejects',
    lakeFindings([{ table: 'kafka.orders', status: { splitFields: [], topic: 'orders', isRejecting: true } } as never]),
  ],
  [
    'export-split-fields',
    lakeFindings([
      {
        table: 'kafka.orders',
        status: { splitFields: [{ field: 'a', columns: ['a', 'a__double'], reason: 'large' }] },
      } as never,
    ]),
  ],
  ['tables-late', lakeFindings([{ table: 'kafka.orders', status: { splitFields: [], lagMs: 3_600_000 } } as never])],
])('finds %s', (code, [...findings]) => {
  expect(findings.map((finding) => finding.code)).toEqual([code]);
  for (const text of Object.values(findings[0]!)) expect(text).not.toMatch(/undefined|NaN|^$/);
});
