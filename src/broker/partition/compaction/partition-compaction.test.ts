import { expect, it } from 'vitest';
import { batchesCommand, PartitionFixture } from '../../../../test/support/partition-fixture.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../kafka-protocol/records.ts';
import { term } from '../../../std/brands.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import { encodeCompactionCommand } from '../partition-command.ts';
import { PartitionCompaction, type PartitionCompactionOptions } from './partition-compaction.ts';

const MEGABYTE = 2 ** 20;
const EAGER = { dirtyShareMin: 0, lagMinMs: 0, lagMaxMs: 0, deleteRetentionMs: 0 };

function leaderOf(
  fixture: PartitionFixture,
  compaction: TopicSettings['compaction'],
  nextTimeMs = (): number => -1,
): PartitionCompaction {
  const propose: PartitionCompactionOptions['group']['propose'] = (pieces, done) => {
    const result = fixture.apply(Buffer.concat(pieces));
    done({ kind: 'applied', result, index: fixture.stateMachine.appliedIndex, term: term(1) });
  };
  return new PartitionCompaction({
    group: { currentTerm: term(1), propose },
    replica: fixture.stateMachine,
    clock: fixture.time,
    settings: () => ({ cleanupPolicy: 'compact', compaction, isExported: false }),
    confirmSettings: (done) => done(true),
    isReady: () => true,
    exportedOffset: () => undefined,
    nextTimeMs,
  });
}

function write(fixture: PartitionFixture, key: string, value: string | null, timeMs = 0): void {
  const record = { timestamp: timeMs, key: Buffer.from(key), value: value === null ? null : Buffer.from(value) };
  fixture.apply(batchesCommand([encodeRecordBatch([record])], timeMs));
}

async function compactDurably(fixture: PartitionFixture): Promise<void> {
  await fixture.compact();
  fixture.stateMachine.checkpointDurable((await fixture.checkpoint()).index);
}

it.each(['finishes', 'is stuck'])('PartitionCompaction changes its rules after a follower %s', async (follower) => {
  const fixture = new PartitionFixture();
  const replica = await fixture.start();
  const leader = leaderOf(fixture, EAGER);
  const rulesWhen = async (followerAt: number): Promise<number> => {
    await leader.maintain(1, async () => followerAt);
    await compactDurably(fixture);
    return replica.compaction.rules;
  };
  for (const value of ['1', '2', '3']) write(fixture, 'key', value);
  fixture.apply(encodeCompactionCommand({ kind: 'compact', timeMs: -1, to: 2, removeTo: 0, rules: 1 }));
  await compactDurably(fixture);
  expect(await rulesWhen(0)).toBe(1);
  if (follower === 'is stuck') await fixture.time.runFor(600_001);
  expect(await rulesWhen(follower === 'is stuck' ? 0 : 2)).toBe(2);
});

/** `key=value` for each record, and the end offset that a consumer reaches. */
async function contentOf(fixture: PartitionFixture): Promise<string> {
  const batches = (await fixture.readAll()).map(({ bytes }) => RecordBatch.at(bytes)!);
  const records = batches.flatMap((batch) => (batch.isControl ? [] : readRecords(batch)));
  const texts = records.map(({ key, value }) => `${Buffer.from(key!)}=${Buffer.from(value ?? [])}`);
  return [...texts, batches.at(-1)!.lastOffset + 1].join(' ');
}

it('PartitionCompaction erases a key on a quiet topic whose last record is its tombstone', async () => {
  const fixture = new PartitionFixture();
  await fixture.start();
  let nowMs = 0;
  const settings = { dirtyShareMin: 0.5, lagMinMs: 0, lagMaxMs: 1_000, deleteRetentionMs: 5_000 };
  const leader = leaderOf(fixture, settings, () => nowMs);
  const contentAt = async (timeMs: number): Promise<string> => {
    nowMs = timeMs;
    await leader.maintain(nowMs, async () => Number.POSITIVE_INFINITY);
    await compactDurably(fixture);
    return contentOf(fixture);
  };
  write(fixture, 'other', 'stays');
  write(fixture, 'customer', 'address');
  write(fixture, 'customer', null);
  expect(await contentAt(1_000)).toBe('other=stays customer=address customer= 3');
  expect(await contentAt(1_001)).toBe('other=stays customer= 3');
  expect(await contentAt(2_000)).toBe('other=stays customer= 3');
  expect(await contentAt(6_999)).toBe('other=stays customer= 3');
  expect(await contentAt(7_000)).toBe('other=stays 3');
  write(fixture, 'other', 'changed', 7_000);
  expect(await contentAt(8_001)).toBe('other=changed 4');
  expect(await fixture.readAll()).toHaveLength(1);
});

it('PartitionCompaction keeps a tombstone for its whole retention on a leader whose clock is behind', async () => {
  const fixture = new PartitionFixture();
  await fixture.start();
  let ownMs = 0;
  const leader = leaderOf(fixture, { ...EAGER, deleteRetentionMs: 5_000 }, () => ownMs);
  const contents: string[] = [];
  write(fixture, 'customer', null);
  for (ownMs of [0, 1_000, 5_999, 6_000]) {
    await leader.maintain(ownMs + 30_000, async () => Number.POSITIVE_INFINITY);
    await compactDurably(fixture);
    contents.push(await contentOf(fixture));
  }
  expect(contents).toEqual(['customer= 1', 'customer= 1', 'customer= 1', '1']);
});

it('PartitionCompaction meets the maximum lag while new records stay below the minimum lag', async () => {
  const fixture = new PartitionFixture();
  const replica = await fixture.start();
  const leader = leaderOf(fixture, { ...EAGER, lagMinMs: 150, lagMaxMs: 500 });
  for (let nowMs = 0; nowMs <= 800; nowMs += 100) {
    write(fixture, 'key', `${nowMs}`, nowMs);
    await leader.maintain(nowMs, async () => undefined);
  }
  expect(replica.compaction.to).toBe(7);
});

it('PartitionCompaction does not wait for a large segment to fill, unless its records are too recent', async () => {
  const fixture = new PartitionFixture({ settings: { segmentBytes: 1024 * MEGABYTE } });
  const replica = await fixture.start();
  const compaction = { dirtyShareMin: 0.5, lagMinMs: 100, lagMaxMs: Number.POSITIVE_INFINITY, deleteRetentionMs: 0 };
  const leader = leaderOf(fixture, compaction);
  const upsert = encodeRecordBatch([{ timestamp: 0, key: Buffer.from('key'), value: Buffer.alloc(MEGABYTE) }]);
  const decide = async (upserts: number, nowMs: number): Promise<number> => {
    for (let left = upserts; left > 0; left--) fixture.apply(batchesCommand([upsert]));
    await leader.maintain(nowMs, async () => undefined);
    return replica.compaction.to;
  };
  expect(await decide(15, 100)).toBe(0);
  expect(await decide(1, 99)).toBe(0);
  expect(await decide(0, 100)).toBe(16);
  await fixture.compact();
  expect(replica.log.sizeBytes).toBe(upsert.length);
});

it.each([-1, Number.MAX_SAFE_INTEGER])(
  'PartitionCompaction counts the minimum lag from the write if the timestamp is %i',
  async (timestamp) => {
    const fixture = new PartitionFixture();
    const replica = await fixture.start();
    const leader = leaderOf(fixture, { ...EAGER, lagMinMs: 100 });
    fixture.apply(batchesCommand([encodeRecordBatch([{ timestamp, key: Buffer.from('key'), value: null }])], 1_000));
    await leader.maintain(1_099, async () => undefined);
    expect(replica.compaction.to).toBe(0);
    await leader.maintain(1_100, async () => undefined);
    expect(replica.compaction.to).toBe(1);
  },
);
