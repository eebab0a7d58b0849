import { expect, test } from 'vitest';
import { replicaWorkFindings } from './long-work-findings.ts';

const RUNNING = { doneBytes: 3e9, totalBytes: 12e9, ageMs: 60_000, idleMs: 0, restarts: 0 };

function findingsOf(copies: readonly object[], compactions: readonly object[] = []) {
  const partitions = () => copies.map((incomingCopy, partition) => ({ topic: 'orders', partition, incomingCopy }));
  const sources = { cluster: { brokerId: 3, partitions }, cleaner: () => ({ work: compactions }) };
  return [...replicaWorkFindings(sources as never)];
}

test('shows how far a long copy or compaction has come', () => {
  expect(findingsOf([RUNNING], [{ ...RUNNING, name: 'profiles-0', totalBytes: undefined }])).toMatchObject([
    { severity: 'notice', problem: 'Broker 3 is copying 1 partition: orders-0', cause: 'orders-0 is at 3 GB of 12 GB' },
    { severity: 'notice', problem: 'Broker 3 is compacting 1 partition: profiles-0', cause: 'profiles-0 is at 3 GB' },
  ]);
});

test('says nothing about work that has just begun', () => {
  expect(findingsOf([{ ...RUNNING, ageMs: 2_000 }])).toEqual([]);
});

test.each([
  [{ idleMs: 200_000 }, 'has not moved for 3 min'],
  [{ restarts: 2 }, 'has started over 2 times'],
])('warns of work with %o, and lists the healthy work apart', (state, words) => {
  expect(findingsOf([RUNNING, { ...RUNNING, ...state }])).toMatchObject([
    { code: 'work-stuck', severity: 'warning', cause: `orders-1 is at 3 GB of 12 GB, and ${words}` },
    { code: 'work-running', problem: 'Broker 3 is copying 1 partition: orders-0' },
  ]);
});
