import { expect, test } from 'vitest';
import { brokerId } from '../../std/brands.ts';
import { tierFindings } from './tier-findings.ts';

const ofTier = (tier: object) =>
  tierFindings({ missingObjects: () => [], unreadable: [], ...tier } as never, brokerId(1));

test.each([
  ['tiered-objects-unreadable', ofTier({ unreadable: [['orders-0', 's3://b/a is corrupt']] })],
  ['bucket-full', ofTier({ isBucketFull: true, copyStalledMs: 0 })],
  ['tiered-reads-wait', ofTier({ cacheWaitMs: 15_000 })],
  ['bucket-away', ofTier({ isBucketFull: false, copyStalledMs: 90_000 })],
  [
    'tiered-objects-missing',
    ofTier({ missingObjects: () => [{ topic: 'orders', partition: 0, address: 's3://b/a', next: 9 }] }),
  ],
])('finds %s', (code, [...findings]) => {
  expect(findings.map((finding) => finding.code)).toEqual([code]);
  for (const text of Object.values(findings[0]!)) expect(`${text}`).not.toMatch(/undefined|NaN|^$/);
});
