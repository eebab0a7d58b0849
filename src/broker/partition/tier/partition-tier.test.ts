import { setImmediate } from 'node:timers/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { FakeBucket, ORDERS } from '../../../../test/support/fake-bucket.ts';
import { FakeRaftGroup } from '../../../../test/support/fake-raft-group.ts';
import { openTestPartition } from '../../../../test/support/open-test-partition.ts';
import {
  batchesCommand,
  PartitionFixture,
  splitBatches,
  testBatch,
} from '../../../../test/support/partition-fixture.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { ProposalOutcome } from '../../../raft/raft-group.ts';
import { logIndex, offset, term } from '../../../std/brands.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { parseBrokerConfig } from '../../config/parse-broker-config.ts';
import { resolveTopicSettings } from '../../config/topic-config.ts';
import type { Partition } from '../partition.ts';
import { restoredPieces } from '../restored-partition.ts';
import { RetentionHold } from '../retention-hold.ts';
import type { BackedUpLog, BackupRecords } from './backup-records.ts';
import type { HeldExtent } from './tiered-extent.ts';
import { type TieredExtent, tieredKey } from './tiered-extent.ts';
import { TieredLog } from './tiered-log.ts';

const { config } = parseBrokerConfig('node.id=1\ncontroller.quorum.voters=1@127.0.0.1:9192\nlog.dirs=/data\n');
const BATCHES = 40;

let fixture: PartitionFixture;
let group: FakeRaftGroup;
let bucket: FakeBucket;
let partition: Partition;
let configs: Record<string, string>;
let isSpaceShort: boolean;
let confirmedTo: number;

/** Ten segments of four records each, one a second; the last one is open. */
beforeEach(async () => {
  fixture = new PartitionFixture({ settings: { segmentBytes: 400 } });
  await fixture.start();
  bucket = new FakeBucket();
  isSpaceShort = false;
  confirmedTo = Number.POSITIVE_INFINITY;
  configs = { 'remote.storage.enable': 'true', 'retention.ms': '-1' };
  open();
  for (let i = 0; i < BATCHES; i++) {
    const batch = testBatch({ timestampMs: 1_000 * (i + 1) });
    group.propose([batchesCommand([batch], 1_000 * (i + 1))], () => undefined);
  }
  group.commit();
  expect(fixture.stateMachine.log.segments).toHaveLength(10);
});

function open(backups?: BackupRecords): void {
  group = new FakeRaftGroup(fixture.stateMachine);
  partition = openTestPartition(fixture, {
    ...ORDERS,
    group,
    settings: () => resolveTopicSettings(new Map(Object.entries(configs)), new Map(), config),
    records: new TieredLog(fixture.stateMachine, { ...ORDERS, cold: bucket, backups }),
    confirmTiered: async (_, extents) => Math.min(confirmedTo, extents.at(-1)!.next),
    isSpaceShort: () => isSpaceShort,
    hold: new RetentionHold({ bytesMax: 10_000, isSpaceShort: () => false }),
  });
}

/** Puts the partition in its just-restored state, without local records. Returns its backup. */
async function restore(): Promise<BackedUpLog> {
  const batches = await fixture.readAll();
  const reader = new FakeBucket();
  const extents = [batches.slice(0, 20), batches.slice(20)].map((some) => ({
    ...reader.put(ORDERS, some, 0),
    maxTimestampMs: Number.MAX_SAFE_INTEGER,
  }));
  const captured = fixture.capture();
  fixture = new PartitionFixture({ settings: { segmentBytes: 400 } });
  await fixture.start();
  const logs = { timeMs: 40_000, forgetsProducers: false, committed: new Map(), endOf: () => undefined };
  async function* pieces(): AsyncGenerator<Uint8Array> {
    yield* restoredPieces(captured, undefined, logs);
  }
  const checkpoint = await fixture.time.settle(
    fixture.stateMachine.installCatchUp({ index: logIndex(0), term: term(1), pieces }),
  );
  fixture.stateMachine.checkpointDurable(checkpoint.index);
  return { reader, extents };
}

/** Uploads the eligible records up to `to`, as the broker does in the background. */
async function upload(to = Number.POSITIVE_INFINITY): Promise<void> {
  const { tier } = partition;
  for (let next = tier.untiered(); next !== undefined && next.from < to; next = tier.untiered()) {
    const run = await fixture.time.settle(tier.readBatches(next.from, Math.min(next.to, next.from + 8, to)));
    const extent = bucket.put(tier, splitBatches([run!.bytes]), tier.ledTerm!);
    const isTaken = tier.addExtent(extent);
    group.commit();
    expect(await isTaken).toBe(true);
  }
}

async function maintain(nowMs?: number): Promise<void> {
  partition.maintain(nowMs);
  await commit();
}

/** A release is proposed only after the bucket has confirmed its objects. */
async function commit(): Promise<void> {
  await setImmediate();
  group.commit();
  await setImmediate();
}

async function offsets(): Promise<number[]> {
  const found: number[] = [];
  for (let next: number = partition.logStartOffset; next < partition.highWatermark; next = found.at(-1)! + 1) {
    const { errorCode, records } = await fixture.time.settle(Promise.resolve(partition.read(next, 500, true)));
    expect(errorCode).toBe(ErrorCode.NONE);
    found.push(...splitBatches(records).map(({ baseOffset }) => baseOffset));
  }
  return found;
}

const from = (first: number): number[] => Array.from({ length: BATCHES - first }, (_, i) => first + i);

describe('PartitionTier', () => {
  it('keeps a list that has partly expired, and deletes just the expired extents once it is opened', async () => {
    const { tier, retention } = partition;
    configs['local.retention.bytes'] = '0';
    await upload();
    await maintain();
    expect(tier.listableOffset).toBe(36);
    const extents = tier.extents.slice(1, 4) as HeldExtent[];
    await Promise.all([tier.relist(bucket.putList(extents, 1), 1), commit()]);

    configs['retention.ms'] = '1000';
    expect(retention.startAt(undefined, 1e-12, 20_001)).toBe(20);
    await maintain(21_000);
    expect(partition.logStartOffset).toBe(8);
    await Promise.all([
      tier.relist({ replaced: [tier.extents[0]!.nonce], entries: extents }, 1),
      commit().then(commit),
    ]);
    expect(await offsets()).toEqual(from(16));
  });

  it('offers closed segments for upload only on the leader of a tiered topic', () => {
    const { tier } = partition;
    expect(tier.untiered()).toMatchObject({ from: 0, to: 36, segments: 9 });
    configs['remote.log.copy.disable'] = 'true';
    expect(tier.untiered()).toBeUndefined();
    configs = {};
    expect(tier.untiered()).toBeUndefined();
    configs = { 'remote.storage.enable': 'true' };
    group.become('follower', false);
    expect([tier.untiered(), tier.ledTerm]).toEqual([undefined, undefined]);
  });

  it('reports whether an extent was added, and never reports false for an unknown outcome', async () => {
    const { tier } = partition;
    const run = await tier.readBatches(0, 8);
    const extent = bucket.put(tier, splitBatches([run!.bytes]), 1);
    const ends = async (outcome: ProposalOutcome, one: TieredExtent = extent): Promise<boolean> => {
      const answer = tier.addExtent(one);
      group.end(outcome);
      return answer;
    };
    await expect(ends({ kind: 'unknown' })).rejects.toThrow('not yet known');
    expect(await ends({ kind: 'refused', reason: 'notLeader' })).toBe(false);
    expect(await tier.addExtent({ ...extent, term: 2 })).toBe(false);
    expect(group.proposals).toEqual([]);
    // An overloaded group causes a retry.
    const patient = tier.addExtent(extent);
    group.end({ kind: 'refused', reason: 'overloaded' });
    await fixture.time.runFor(300);
    group.commit();
    expect(await patient).toBe(true);
    // Apply rejects a second extent for the same records.
    const again = tier.addExtent(extent);
    group.commit();
    expect(await again).toBe(false);
    expect(tier.extents).toHaveLength(1);
  });

  it('applies local retention only to uploaded records', async () => {
    configs['local.retention.ms'] = '10000';
    await maintain(40_000);
    expect(partition.localStartOffset).toBe(0);
    const waiting = partition.tier.heldBytes;
    expect(waiting).toBeGreaterThan(0);
    await upload(16);
    await maintain(undefined);
    expect(partition.localStartOffset).toBe(0);
    await maintain(40_000);
    expect(partition.localStartOffset).toBe(16);
    expect(partition.tier.heldBytes).toBe((waiting * 12) / 28);
    await upload();
    await maintain(40_000);
    expect([partition.localStartOffset, partition.tier.heldBytes, partition.logStartOffset]).toEqual([28, 0, 0]);
    expect(await offsets()).toEqual(from(0));
    expect(partition.tier.untiered()).toBeUndefined();
  });

  it('keeps local records whose objects are not confirmed', async () => {
    configs['local.retention.ms'] = '10000';
    await upload();
    confirmedTo = 8;
    await maintain(40_000);
    expect(partition.localStartOffset).toBe(8);
  });

  it('releases a record with a future timestamp like its neighbours, and finds it in the bucket', async () => {
    configs['local.retention.ms'] = '10000';
    for (const timestampMs of [Number.MAX_SAFE_INTEGER, ...new Array(8).fill(41_000)]) {
      group.propose([batchesCommand([testBatch({ timestampMs })], 41_000)], () => undefined);
    }
    group.commit();
    await upload();
    await maintain(60_000);
    expect(partition.localStartOffset).toBeGreaterThan(BATCHES);
    const records = new TieredLog(fixture.stateMachine, { ...ORDERS, cold: bucket });
    expect((await fixture.time.settle(records.findMaxTimestamp()))?.offset).toBe(BATCHES);
  });

  it('needs no agreed time to close the last segment for local.retention.bytes', async () => {
    configs['local.retention.bytes'] = '0';
    await upload();
    await maintain(undefined);
    await maintain(undefined);
    expect(partition.tier.untiered()).toMatchObject({ from: 36, to: 40 });
  });

  it('uploads an idle active segment once local retention would delete it', async () => {
    configs['local.retention.ms'] = '10000';
    await upload();
    await maintain(1e9);
    // The segment may have been written to since the last check.
    expect([partition.localStartOffset, partition.tier.untiered()]).toEqual([36, undefined]);
    await maintain(1e9);
    expect(partition.tier.untiered()).toMatchObject({ from: 36, to: 40, segments: 1 });
    const write = (): void => group.propose([batchesCommand([testBatch({ timestampMs: 1e9 })], 1e9)], () => undefined);
    write();
    await upload();
    expect(partition.tieredEndOffset).toBe(40);
    await maintain(1e9);
    // The new record is in the next one.
    expect([partition.localStartOffset, partition.tier.untiered()]).toEqual([40, undefined]);
    await maintain(2e9);
    await upload();
    await maintain(2e9);
    expect([partition.localStartOffset, partition.sizeBytes, partition.tieredEndOffset]).toEqual([41, 0, 41]);
    write();
    group.commit();
    expect(await offsets()).toEqual([...from(0), 40, 41]);
  });

  it('uploads the active segment once it fills an object or exceeds segment.ms', async () => {
    const { tier } = partition;
    const closed = tier.untiered()!;
    expect(tier.untiered(closed.sizeBytes * 2)).toEqual(closed);
    expect(tier.untiered(closed.sizeBytes + 1)).toMatchObject({ from: 0, to: 40, segments: 10 });
    const { segmentMs } = fixture.stateMachine.log.settings;
    await maintain(36_000 + segmentMs);
    expect(tier.untiered()).toEqual(closed);
    await maintain(undefined);
    expect(tier.untiered()).toEqual(closed);
    await maintain(38_000 + segmentMs);
    expect(tier.untiered()).toMatchObject({ from: 0, to: 40 });
  });

  it('releases all uploaded records immediately when the disk is full', async () => {
    await upload(16);
    partition.tier.makeRoom();
    expect(group.proposals).toEqual([]);
    isSpaceShort = true;
    partition.tier.makeRoom();
    await commit();
    expect(partition.localStartOffset).toBe(16);
    await upload(24);
    await commit();
    expect(partition.localStartOffset).toBe(24);
    // So does a leader that is elected while the disk is full.
    isSpaceShort = false;
    await upload();
    isSpaceShort = true;
    group.become('leader', true);
    await commit();
    expect([partition.localStartOffset, partition.logStartOffset]).toEqual([36, 0]);
    expect(await offsets()).toEqual(from(0));
  });

  it('retries the confirmation while the disk is full', async () => {
    await upload(16);
    confirmedTo = 0;
    isSpaceShort = true;
    partition.tier.makeRoom();
    await commit();
    expect(partition.localStartOffset).toBe(0);
    confirmedTo = 16;
    await fixture.time.runFor(2_000);
    await commit();
    expect(partition.localStartOffset).toBe(16);
  });

  it('restores missing records to the bucket, and to disk only if local retention keeps them', async () => {
    let backup: BackedUpLog | undefined = await restore();
    open({ of: () => backup, look: async () => undefined });
    const { tier } = partition;
    const sizeBytes = backup.extents.reduce((sum, extent) => sum + extent.sizeBytes, 0);
    expect([partition.localStartOffset, fixture.stateMachine.hasAllRecords]).toEqual([BATCHES, false]);
    expect(tier.untiered()).toEqual({ from: 0, to: BATCHES, sizeBytes, segments: 2 });
    await upload(16);
    await maintain(40_000);
    expect(fixture.stateMachine.tier.releasedOffset).toBe(0);
    configs['local.retention.ms'] = '1000000';
    await upload(24);
    await commit();
    expect([fixture.stateMachine.tier.releasedOffset, fixture.stateMachine.hasAllRecords]).toEqual([24, false]);
    await upload();
    await commit();
    expect(fixture.stateMachine.hasAllRecords).toBe(true);
    backup = undefined;
    // New records follow normal local retention.
    for (let i = 0; i < 8; i++) group.propose([batchesCommand([testBatch()], 40_000)], () => undefined);
    group.commit();
    await upload();
    await maintain(40_000);
    expect([partition.localStartOffset, partition.tieredEndOffset]).toEqual([BATCHES, BATCHES + 4]);
    expect(await offsets()).toEqual([...from(0), ...Array.from({ length: 8 }, (_, i) => BATCHES + i)]);
  });

  it('makes reads of restored records wait for the backup lookup, and reports its failure', async () => {
    const backup = await restore();
    let known: BackedUpLog | 'unknown' = 'unknown';
    let problem: string | undefined = 'The point is gone';
    open({
      of: () => known,
      look: async () => {
        if (problem !== undefined) throw new ObjectStoreError('unavailable', problem);
        known = backup;
      },
    });
    expect(await partition.read(0, 100, true)).toMatchObject({ errorCode: ErrorCode.REQUEST_TIMED_OUT, problem });
    await expect(partition.tier.readBatches(0, BATCHES)).rejects.toThrow('Cannot read offset 0: The point is gone');
    await expect(partition.findByTimestamp(1_000)).rejects.toThrow(problem);
    problem = undefined;
    expect(await partition.findByTimestamp(3_000)).toMatchObject({ offset: 2 });
    known = 'unknown';
    expect(await partition.tier.readBatches(0, BATCHES)).toMatchObject({ base: 0 });
  });

  it('applies local.retention.bytes to local data and retention.bytes to all data, counted once', async () => {
    const total = partition.sizeBytes;
    await upload();
    configs['local.retention.bytes'] = String(total / 2);
    await maintain(40_000);
    expect(partition.localStartOffset).toBe(20);
    configs['retention.bytes'] = String(total);
    await maintain(40_000);
    expect(partition.logStartOffset).toBe(0);
    configs['retention.bytes'] = String(total * 0.75);
    await maintain(40_000);
    // Whole extents of eight records.
    expect([partition.logStartOffset, partition.tier.dropped.length]).toEqual([8, 1]);
    expect(await offsets()).toEqual(from(8));
    partition.moveLogStart(offset(24), () => undefined);
    group.commit();
    const [first, second, third] = partition.tier.dropped;
    for (const [gone, left] of [
      [second!, [first, third]],
      [first!, [third]],
      [third!, []],
    ] as const) {
      const forgotten = partition.tier.forgetDropped([gone]);
      group.commit();
      await forgotten;
      expect(partition.tier.dropped).toEqual(left);
    }
  });

  it('deletes local and tiered records by age, but keeps unexported tiered ones', async () => {
    await upload(24);
    configs['local.retention.ms'] = '1000';
    await maintain(40_000);
    expect(partition.localStartOffset).toBe(24);
    configs = { ...configs, 'retention.ms': '10000', 'iceberg.enable': 'true' };
    await maintain(40_000);
    expect(partition.logStartOffset).toBe(0);
    partition.noteExported(16);
    group.commit();
    await maintain(40_000);
    expect(partition.logStartOffset).toBe(16);
    configs['iceberg.enable'] = 'false';
    await maintain(40_000);
    expect([partition.logStartOffset, partition.tier.extents]).toEqual([28, []]);
    expect(await offsets()).toEqual(from(28));
  });

  it('drops tiered data on request, but not because settings are missing', async () => {
    await upload();
    configs['local.retention.ms'] = '10000';
    await maintain(40_000);
    configs = {};
    await maintain();
    expect([partition.logStartOffset, partition.tier.extents.length]).toEqual([0, 5]);
    configs = { 'remote.log.delete.on.disable': 'true', 'retention.ms': '-1' };
    await maintain();
    expect([partition.logStartOffset, partition.tier.extents, partition.tier.dropped.length]).toEqual([28, [], 5]);
    expect(await offsets()).toEqual(from(28));
    configs = { 'remote.storage.enable': 'true', 'retention.ms': '-1' };
    expect(partition.tier.untiered()).toMatchObject({ from: 28, to: 36 });
    group.currentTerm = term(2);
    await upload();
    expect(partition.tier.extents[0]).toMatchObject({ base: 28, term: 2 });
  });

  it('returns a retriable error during a bucket outage, and a storage error for deleted objects', async () => {
    await upload();
    configs['local.retention.ms'] = '10000';
    await maintain(40_000);
    expect([partition.prepareRead(3), partition.prepareRead(30), bucket.prepared]).toEqual([true, false, [3]]);
    expect(partition.bytesAvailable(3, 100)).toBe(100);
    bucket.isAway = true;
    expect(await partition.read(3, 100, true)).toMatchObject({ errorCode: ErrorCode.REQUEST_TIMED_OUT, records: [] });
    bucket.isAway = false;
    bucket.objects.clear();
    expect(await partition.read(3, 100, true)).toMatchObject({ errorCode: ErrorCode.KAFKA_STORAGE_ERROR });
    // Not a file of this broker.
    expect(fixture.damages.map(({ path }) => path)).toEqual([tieredKey(ORDERS, partition.tier.extents[0]!)]);
    partition.moveLogStart(offset(20), () => undefined);
    group.commit();
    expect(await partition.read(3, 100, true)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
  });
});
