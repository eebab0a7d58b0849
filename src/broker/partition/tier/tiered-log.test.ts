import { describe, expect, it } from 'vitest';
import { FakeBucket, ORDERS, tierUp } from '../../../../test/support/fake-bucket.ts';
import {
  batchesCommand,
  moveLogStartCommand,
  PartitionFixture,
  type StoredBatch,
  splitBatches,
  testBatch,
} from '../../../../test/support/partition-fixture.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { readRecords } from '../../../kafka-protocol/records.ts';
import type { StateCheckpoint } from '../../../raft/state-machine.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import { encodeTierCommand } from '../partition-command.ts';
import type { HeldExtent } from './tiered-extent.ts';
import { TieredLog } from './tiered-log.ts';

const released = (to: number): Uint8Array => encodeTierCommand({ kind: 'released', timeMs: -1, to });

/** All batches from the log start on, as consumers read them. */
async function readAll(fixture: PartitionFixture, bucket: FakeBucket, maxBytes = 700): Promise<StoredBatch[]> {
  const { log } = fixture.stateMachine;
  const whole = new TieredLog(fixture.stateMachine, { ...ORDERS, cold: bucket });
  const batches: StoredBatch[] = [];
  for (let offset = log.startOffset; offset < log.endOffset;) {
    const result = whole.read(offset, maxBytes, true);
    const read = result instanceof Promise ? await fixture.time.settle(result) : result;
    batches.push(...splitBatches(read!.pieces));
    offset = read!.nextOffset;
  }
  return batches;
}

function expectWhole(batches: readonly StoredBatch[], written: readonly StoredBatch[], startOffset: number): void {
  const expected = written.filter(({ nextOffset }) => nextOffset > startOffset);
  expect(batches.map(({ baseOffset }) => baseOffset)).toEqual(expected.map(({ baseOffset }) => baseOffset));
  expect(batches.every(({ bytes }, i) => Buffer.compare(bytes, expected[i]!.bytes) === 0)).toBe(true);
}

/** Ten segments, uploaded up to `tieredTo` and deleted locally up to `releasedTo`. */
async function tieredFixture(tieredTo: number, releasedTo: number) {
  const fixture = new PartitionFixture({ settings: { segmentBytes: 400 }, tailBytesMax: 4_096 });
  const bucket = new FakeBucket();
  await fixture.start();
  for (let i = 0; i < 40; i++) fixture.apply(batchesCommand([testBatch({ timestampMs: 1_000 + i })]));
  const written = await fixture.readAll();
  for (let to = 8; to <= tieredTo; to += 8) await tierUp(fixture, bucket, to, 1);
  fixture.apply(released(releasedTo));
  return { fixture, bucket, written, whole: new TieredLog(fixture.stateMachine, { ...ORDERS, cold: bucket }) };
}

async function catchUp(leader: PartitionFixture, follower: PartitionFixture): Promise<number> {
  let bytes = 0;
  const source = (await leader.time.settle(leader.stateMachine.openCatchUp(follower.stateMachine.catchUpPosition())))!;
  const { index, term } = source;
  const pieces = async function* (): AsyncGenerator<Uint8Array> {
    for (let piece = await source.next(); piece !== undefined; piece = await source.next()) {
      bytes += piece.length;
      yield piece;
    }
  };
  await leader.time.settle(follower.stateMachine.installCatchUp({ index, term, pieces }));
  await source.close();
  return bytes;
}

describe('TieredLog', () => {
  it('finds offsets and times in a list, also after a snapshot transfer, and never skips a missing one', async () => {
    const { fixture, bucket, written, whole } = await tieredFixture(40, 40);
    const change = bucket.putList(fixture.stateMachine.tier.extents.slice(0, -1) as HeldExtent[], 1);
    expect(fixture.apply(encodeTierCommand({ kind: 'relisted', timeMs: -1, ...change }), 1)).toBe(true);
    fixture.apply(moveLogStartCommand(10));
    const follower = new PartitionFixture({ time: fixture.time });
    await follower.start();
    await catchUp(fixture, follower);
    expectWhole(await readAll(follower, bucket), written, 10);
    for (let at = 0; at < 40; at++) {
      expect((await fixture.time.settle(whole.findByTimestamp(1_000 + at)))?.offset).toBe(Math.max(at, 10));
    }
    bucket.lists.clear();
    await expect(whole.findByTimestamp(0)).rejects.toThrow(PartitionDamageError);
    await expect(readAll(fixture, bucket)).rejects.toThrow('/lists/');
  });

  it('returns every local or tiered record once and in order, across crashes and snapshot transfers', async () => {
    for (let seed = 0; seed < 25; seed++) {
      const random = new SeededRandom(seed);
      const options = { seed, settings: { segmentBytes: 900, indexIntervalBytes: 100 }, tailBytesMax: 4_096 };
      let fixture = new PartitionFixture(options);
      const { time } = fixture;
      const bucket = new FakeBucket();
      await fixture.start();
      const written: StoredBatch[] = [];
      const entries: { payload: Uint8Array; term: number }[] = [];
      let checkpoint: StateCheckpoint | undefined;
      const apply = (payload: Uint8Array, term: number): void => {
        entries.push({ payload, term });
        fixture.apply(payload, term);
      };
      for (let step = 0; step < 70; step++) {
        const term = 1 + Math.floor(step / 20);
        const { log, tier } = fixture.stateMachine;
        const choice = random.below(10);
        if (choice < 5) {
          const from = log.endOffset;
          apply(batchesCommand([testBatch({ records: 1 + random.below(3), valueBytes: random.below(200) })]), term);
          const read = log.read(from, 1, true);
          written.push(...splitBatches((read instanceof Promise ? await time.settle(read) : read)!.pieces));
        } else if (choice === 5) {
          const start = tier.endOffset ?? log.startOffset;
          const before = fixture.stateMachine.appliedIndex;
          await tierUp(fixture, bucket, start + 1 + random.below(9), term);
          // Record the command for later replay.
          if (fixture.stateMachine.appliedIndex > before) {
            const extent = fixture.stateMachine.tier.extents.at(-1) as HeldExtent;
            entries.push({ payload: encodeTierCommand({ kind: 'tiered', timeMs: -1, extent }), term });
          }
        } else if (choice === 6) apply(released(random.between(0, log.endOffset)), term);
        else if (choice === 7 && random.chance(0.4)) {
          apply(moveLogStartCommand(random.between(log.startOffset, log.endOffset)), term);
        } else if (choice === 8) {
          checkpoint = await fixture.checkpoint();
          if (random.chance(0.7)) fixture.stateMachine.checkpointDurable(checkpoint.index);
        } else if (choice === 9 && random.chance(0.5)) {
          if (random.chance(0.5)) fixture.platter.crash(random);
          else fixture.platter.kill(random);
          await fixture.start(checkpoint);
          for (const entry of entries.slice(fixture.stateMachine.appliedIndex))
            fixture.apply(entry.payload, entry.term);
        } else if (choice === 9) {
          // A follower that stopped somewhere takes over.
          const follower = new PartitionFixture({ ...options, time, seed: seed + 100 });
          await follower.start();
          const known = random.below(entries.length + 1);
          for (const entry of entries.slice(0, known)) follower.apply(entry.payload, entry.term);
          if (random.chance(0.5)) await follower.checkpoint();
          await catchUp(fixture, follower);
          expect(follower.stateMachine.tier).toEqual(fixture.stateMachine.tier);
          fixture = follower;
          checkpoint = await fixture.checkpoint();
        }
        const { log: now, tier: known } = fixture.stateMachine;
        expect(now.localStartOffset).toBeLessThanOrEqual(Math.max(now.startOffset, known.releasedOffset));
        expectWhole(await readAll(fixture, bucket, random.below(1_500)), written, now.startOffset);
      }
      expect([...fixture.failures, ...fixture.damages]).toEqual([]);
    }
  });

  it('falls back to the bucket when a segment is released during a read', async () => {
    const { fixture, bucket, written, whole } = await tieredFixture(24, 0);
    fixture.stateMachine.checkpointDurable((await fixture.checkpoint()).index);
    fixture.stateMachine.log.keepsTail = false;
    await fixture.time.settle(fixture.stateMachine.log.writeOutNow());
    const reading = whole.read(2, 300, true) as Promise<unknown>;
    fixture.apply(released(24));
    for (let i = 0; i < 2; i++) fixture.stateMachine.checkpointDurable((await fixture.checkpoint()).index);
    expect(await fixture.time.settle(reading)).toMatchObject({ sizeBytes: expect.any(Number) });
    expect(fixture.stateMachine.log.localStartOffset).toBe(24);
    expectWhole(await readAll(fixture, bucket), written, 0);
  });

  it('sends a lagging follower the extents and only the unreleased batches', async () => {
    const { fixture, bucket, written } = await tieredFixture(32, 32);
    const follower = new PartitionFixture({ time: fixture.time });
    await follower.start();
    for (let i = 0; i < 10; i++) follower.apply(batchesCommand([testBatch({ timestampMs: 1_000 + i })]));
    const bytes = await catchUp(fixture, follower);
    expect(bytes).toBeLessThan(written.reduce((sum, batch) => sum + batch.bytes.length, 0) / 2);
    expect(follower.stateMachine.log.localStartOffset).toBe(32);
    expectWhole(await readAll(follower, bucket), written, 0);
  });

  it('reports an unreadable range instead of skipping it', async () => {
    const { fixture, bucket, whole } = await tieredFixture(24, 24);
    expect(fixture.stateMachine.log.localStartOffset).toBe(24);
    expect([whole.prepare(3), whole.prepare(24), bucket.prepared]).toEqual([true, false, [3]]);
    bucket.isAway = true;
    await expect(whole.read(3, 100, true)).rejects.toThrow(ObjectStoreError);
    await expect(whole.findByTimestamp(1_003)).rejects.toThrow(ObjectStoreError);
    bucket.isAway = false;
    bucket.objects.delete([...bucket.objects.keys()][1]!);
    const { base } = fixture.stateMachine.tier.extents[1]!;
    await expect(whole.read(base + 1, 100, true)).rejects.toThrow(PartitionDamageError);
    await expect(whole.findByTimestamp(1_001 + base)).rejects.toThrow('the object is missing');
    expect(await whole.findByTimestamp(999 + base)).toMatchObject({ offset: base - 1 });
    await expect(new TieredLog(fixture.stateMachine, ORDERS).read(3, 100, true)).rejects.toThrow(
      'remote.storage.url is not set',
    );
    // Deleted records are not corruption.
    bucket.onRead = () => {
      if (fixture.stateMachine.log.startOffset === 0) fixture.apply(moveLogStartCommand(20));
    };
    expect(await whole.read(base + 1, 100, true)).toBeUndefined();
  });

  it('finds local and tiered records by time, even with the log start inside an extent', async () => {
    for (let seed = 0; seed < 6; seed++) {
      const random = new SeededRandom(seed);
      const fixture = new PartitionFixture({ settings: { segmentBytes: 600 } });
      const bucket = new FakeBucket();
      await fixture.start();
      for (let i = 0; i < 50; i++) {
        const timestampMs = Math.max(0, i * 10 + random.below(80) - 40);
        fixture.apply(batchesCommand([testBatch({ records: 1 + random.below(3), timestampMs })]));
      }
      const records = (await fixture.readAll()).flatMap(({ bytes }) => [...readRecords(RecordBatch.at(bytes)!)]);
      while (await tierUp(fixture, bucket, (fixture.stateMachine.tier.endOffset ?? 0) + 9, 1));
      fixture.apply(released(60));
      const whole = new TieredLog(fixture.stateMachine, { ...ORDERS, cold: bucket });
      for (const start of [0, 5, 31, 59, 70]) {
        if (start > 0) fixture.apply(moveLogStartCommand(start));
        const kept = records.filter(({ offset }) => offset >= start);
        const newest = Math.max(...kept.map(({ timestamp }) => timestamp));
        for (let asked = 0; asked <= newest + 5; asked += 13) {
          const found = await fixture.time.settle(whole.findByTimestamp(asked));
          expect(found?.offset).toBe(kept.find(({ timestamp }) => timestamp >= asked)?.offset);
        }
        const highest = await fixture.time.settle(whole.findMaxTimestamp());
        expect(highest?.offset).toBe(kept.find(({ timestamp }) => timestamp === newest)!.offset);
      }
    }
  });
});
