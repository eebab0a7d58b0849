import { expect, test } from 'vitest';
import { keptFindings } from './kept-findings.ts';

function codesWithout(path: string): string[] {
  const collector = {
    deadBytes: 1e9,
    overdueBytes: 0,
    isWasteful: true,
    missingPaths: [path],
    totals: { collectedBytes: 0, filledBytes: 0 },
    obstacles: new Map(),
  };
  return [...keptFindings({ brokerId: 1, collector, damagedReplicas: 1, nowMs: 0 })].map(({ code }) => code);
}

test('a missing kept file does not hide dead bytes', () => {
  expect(codesWithout('topics/kept/000001-000001-*.kept')).toEqual(['kept-segments-missing', 'dead-bytes']);
});

test('no bytes are called dead while a map is missing', () => {
  expect(codesWithout('topics/orders-0/00000000000000000000.map')).toEqual(['kept-segments-missing']);
});
