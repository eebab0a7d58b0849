import { expect, test } from 'vitest';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { ACKNOWLEDGE_TYPE } from '../kafka-protocol/messages/share-fetch.ts';
import { encodeRecordBatch } from '../kafka-protocol/records.ts';
import { PartitionLocks } from './partition-locks.ts';

const batch = (baseOffset: number, length: number) =>
  encodeRecordBatch(
    Array.from({ length }, () => ({ timestamp: 0 })),
    { baseOffset },
  );

const TERMS = { sentMs: 0, durationMs: 30_000, mayRenew: true, isLease: false, deliveryLimit: 5 };

function acquire(records: Uint8Array, lastOffset: number) {
  const errors: string[] = [];
  const member = { groupId: 'g', memberId: 'm', topic: 'jobs', report: ({ message }: Error) => errors.push(message) };
  const locks = new PartitionLocks({ topicId: 'id', partition: 0 }, member);
  const fetched = { records, acquiredRecords: [{ firstOffset: 0, lastOffset, deliveryCount: 1, isSuspect: false }] };
  return { locks, errors, fetched, jobs: locks.acquire(fetched, TERMS) };
}

test('offsets without a record are gaps, but those of a corrupt batch are released', () => {
  const { locks, jobs, errors } = acquire(Buffer.concat([batch(2, 2).fill(9, 70), batch(4, 5)]), 4);
  expect(jobs.map(([{ offset }]) => offset)).toEqual([4]);
  expect(locks.nextAcknowledgements(-1)).toEqual([
    { firstOffset: 0, lastOffset: 1, acknowledgeTypes: [ACKNOWLEDGE_TYPE.gap] },
    { firstOffset: 2, lastOffset: 3, acknowledgeTypes: [ACKNOWLEDGE_TYPE.release] },
  ]);
  expect(errors).toEqual(['Offsets 2 to 3 of jobs-0 cannot be read. Their checksum is wrong']);
});

test('a response that has an offset twice gives one job, even if the second copy is corrupt', () => {
  const { jobs } = acquire(Buffer.concat([batch(0, 2), batch(0, 2), batch(0, 2).fill(9, 70)]), 1);
  expect(jobs.map(([{ offset, outcome }]) => `${offset} ${outcome}`)).toEqual(['0 undefined', '1 undefined']);
});

test('one expired lock does not cost the other acknowledgements', () => {
  const { locks, jobs } = acquire(batch(0, 100), 99);
  for (const [lock] of jobs) lock.outcome = 'accept';
  let accepted = 0;
  for (let request = 0; request < 20 && locks.size > 0; request++) {
    const { firstOffset, lastOffset } = locks.nextAcknowledgements(-1)[0]!;
    const hasExpired = firstOffset <= 37 && lastOffset >= 37;
    if (!hasExpired) accepted += lastOffset - firstOffset + 1;
    locks.confirm(hasExpired ? ErrorCode.INVALID_RECORD_STATE : ErrorCode.NONE, null, TERMS);
  }
  expect([accepted, locks.size]).toEqual([99, 0]);
});

test('a job that arrives again aborts its earlier run, and is not decoded again', () => {
  const { locks, jobs, fetched } = acquire(batch(0, 2), 0);
  const again = locks.acquire(fetched, TERMS);
  expect([...jobs, ...again].map(([{ controller }]) => controller.signal.aborted)).toEqual([true, false]);
  expect(again[0]![1]).toBe(jobs[0]![1]);
});

test('records are not taken for gaps because an earlier part of their batch had the same checksum', () => {
  const [first, second] = [batch(0, 1), batch(0, 2)];
  second.set(first.subarray(17, 21), 17);
  const { locks } = acquire(first, 0);
  locks.acquire(
    { records: second, acquiredRecords: [{ firstOffset: 1, lastOffset: 1, deliveryCount: 1, isSuspect: false }] },
    TERMS,
  );
  expect(locks.nextAcknowledgements(-1)).toMatchObject([{ acknowledgeTypes: [ACKNOWLEDGE_TYPE.release] }]);
});
