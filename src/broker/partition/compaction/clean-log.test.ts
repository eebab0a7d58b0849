import { gzipSync } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import {
  batchesCommand,
  moveLogStartCommand,
  PartitionFixture,
  type StoredBatch,
} from '../../../../test/support/partition-fixture.ts';
import { encodeEndsBy } from '../../../../test/support/stored-commands.ts';
import { Codec } from '../../../kafka-protocol/compression.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { type BatchOptions, encodeRecordBatch, readRecords } from '../../../kafka-protocol/records.ts';
import type { StateCheckpoint } from '../../../raft/state-machine.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { encodeCompactionCommand } from '../partition-command.ts';
import { encodeTransactionalHeader } from '../transactions/transaction-command.ts';
import type { CompactionRules } from './compaction-state.ts';
import { rebuildSegment } from './rebuild-segment.ts';

const GZIP = { codec: Codec.gzip, compress: (bytes: Uint8Array): Uint8Array => gzipSync(bytes) };

/** A batch with few distinct keys. It may have tombstones, null keys and compression. */
function randomBatch(random: SeededRandom, options: BatchOptions = {}): Uint8Array {
  const records = Array.from({ length: 1 + random.below(6) }, () => ({
    timestamp: 1_000 + random.below(1_000),
    key: random.chance(0.1) ? null : Buffer.from(`key-${random.below(12)}`),
    value: random.chance(0.2) ? null : Buffer.alloc(1 + random.below(120), 65 + random.below(26)),
  }));
  return encodeRecordBatch(records, random.chance(0.3) ? { ...options, compression: GZIP } : options);
}

/** Its first record is replaced by the next batch. */
function compressibleBatch(number: number): Uint8Array {
  const records = ['again', `once-${number}`].map((key) => ({
    timestamp: 1_000,
    key: Buffer.from(key),
    value: Buffer.alloc(30_000, 'x'),
  }));
  return encodeRecordBatch(records, { compression: GZIP });
}

const compact = (to: number, removeTo: number, rules: CompactionRules = 1): Uint8Array =>
  encodeCompactionCommand({ kind: 'compact', timeMs: -1, to, removeTo, rules });

interface Record {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: string | null;
  readonly value: string | null;
}

const textOf = (bytes: Uint8Array | null): string | null => (bytes === null ? null : Buffer.from(bytes).toString());
const recordsOf = (batches: readonly StoredBatch[]): Record[] =>
  batches
    .map(({ bytes }) => RecordBatch.at(bytes)!)
    .flatMap((batch) => (batch.isControl ? [] : readRecords(batch)))
    .map(({ offset, timestamp, key, value }) => ({ offset, timestamp, key: textOf(key), value: textOf(value) }));

/** Reference model: the records that compaction must keep. */
function compacted(records: readonly Record[], to: number, removeTo: number): Record[] {
  const last = new Map(records.filter(({ offset }) => offset < to).map(({ key, offset }) => [key, offset]));
  return records.filter((record) => {
    if (record.key === null || record.offset >= to) return true;
    return last.get(record.key) === record.offset && !(record.value === null && record.offset < removeTo);
  });
}

/** Simulates power loss and a restart, so that all reads come from flushed files. */
async function restart(fixture: PartitionFixture, checkpoint: StateCheckpoint): Promise<void> {
  fixture.stateMachine.checkpointDurable(checkpoint.index);
  fixture.platter.crash(new SeededRandom(checkpoint.index), 'lose');
  await fixture.start(checkpoint);
}

describe('cleanLog()', () => {
  it.each(Array.from({ length: 12 }, (_, seed) => seed))(
    'matches the model and leaves identical bytes on replicas that compact at different times (history %i)',
    async (seed) => {
      const random = new SeededRandom(seed);
      const replicas = [
        new PartitionFixture({ settings: { segmentBytes: 2_000, indexIntervalBytes: 300 }, tailBytesMax: 16_384 }),
        new PartitionFixture({ settings: { segmentBytes: 5_000 } }),
        new PartitionFixture({ settings: { segmentBytes: 900 } }),
      ];
      const untouched = new PartitionFixture();
      for (const fixture of [...replicas, untouched]) await fixture.start();
      let [to, removeTo] = [0, 0];
      for (let step = 0; step < 120; step++) {
        const command = batchesCommand([randomBatch(random)]);
        for (const fixture of [...replicas, untouched]) fixture.apply(command);
        const { endOffset } = untouched.stateMachine.log;
        if (random.chance(0.08)) {
          to = Math.max(to, Math.floor((endOffset - 1) * random.next()));
          removeTo = Math.max(removeTo, Math.floor(to * random.next()));
          for (const fixture of replicas) fixture.apply(compact(to, removeTo, seed % 2 === 0 ? 1 : 2));
        }
        // The first replica has a small key table. The second compacts only at the end.
        if (random.chance(0.1)) expect(await replicas[0]!.compact(16 * 24)).toBe(true);
        if (random.chance(0.1)) expect(await replicas[2]!.compact()).toBe(true);
        if (random.chance(0.05)) await restart(replicas[2]!, await replicas[2]!.checkpoint());
      }
      const all = await untouched.readAll();
      const contents: Buffer[] = [];
      for (const fixture of replicas) {
        expect(await fixture.compact()).toBe(true);
        const checkpoint = await fixture.checkpoint();
        fixture.stateMachine.checkpointDurable(checkpoint.index);
        // Reads must return the same records from memory as from the files.
        if (random.chance(0.5)) await restart(fixture, checkpoint);
        const batches = await fixture.readAll(1 + random.below(3_000));
        expect(recordsOf(batches)).toEqual(compacted(recordsOf(all), to, removeTo));
        contents.push(Buffer.concat(batches.map(({ bytes }) => bytes)));
        expect(fixture.stateMachine.durablyCompactedTo).toBe(to);
        // A read at any offset finds the next remaining batch.
        for (let offset = 0; offset < all.at(-1)!.nextOffset; offset += 1 + random.below(20)) {
          const read = await fixture.time.settle(Promise.resolve(fixture.stateMachine.log.read(offset, 1, true)));
          const next = batches.find(({ nextOffset }) => nextOffset > offset)!;
          expect(read?.nextOffset).toBe(next.nextOffset);
        }
        expect([fixture.failures, fixture.damages]).toEqual([[], []]);
      }
      expect(contents.every((bytes) => bytes.equals(contents[0]!))).toBe(true);
    },
  );

  it.each([0, 9])('leaves a compressed batch unchanged if its second record claims offset delta %i', async (delta) => {
    const fixture = new PartitionFixture();
    await fixture.start();
    const record = { timestamp: 0, key: Buffer.from('key'), value: Buffer.from('value') };
    // Compressed records are not validated while the topic is not compacted.
    const compress = (bytes: Uint8Array): Uint8Array => gzipSync(bytes.with(bytes.length / 2 + 3, 2 * delta));
    fixture.apply(batchesCommand([encodeRecordBatch([record, record], { compression: { ...GZIP, compress } })]));
    for (let count = 0; count < 10; count++) fixture.apply(batchesCommand([encodeRecordBatch([record])]));
    fixture.apply(compact(11, 0));
    expect(await fixture.compact()).toBe(true);
    expect((await fixture.readAll()).map(({ nextOffset }) => nextOffset)).toEqual([2, 11, 12]);
  });

  it('yields to the event loop within a large batch', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    const records = Array.from({ length: 5_000 }, () => ({ timestamp: 0, key: Buffer.from('key'), value: null }));
    fixture.apply(batchesCommand([encodeRecordBatch(records)]));
    fixture.apply(compact(4_999, 0));
    const turns = vi.spyOn(fixture.time, 'soon');
    await fixture.compact();
    expect(turns.mock.calls.length).toBeGreaterThan(50);
    expect(recordsOf(await fixture.readAll()).map(({ offset }) => offset)).toEqual([4_998, 4_999]);
  });

  it('keeps only the committed records of transactions', async () => {
    for (const seed of [1, 2, 3, 4, 5]) {
      const random = new SeededRandom(seed);
      const replicas = [
        new PartitionFixture({ settings: { segmentBytes: 1_500 } }),
        new PartitionFixture({ settings: { segmentBytes: 4_000 } }),
      ];
      for (const fixture of replicas) await fixture.start();
      const apply = (command: Uint8Array): unknown[] => replicas.map((fixture) => fixture.apply(command));
      const { stateMachine } = replicas[1]!;
      const open = new Map<number, { number: number; records: Record[] }>();
      const sequences = [0, 0, 0];
      const committed: Record[] = [];
      let [to, removeTo] = [0, 0];
      for (let number = 1; number < 250; number++) {
        const producerId = random.below(3);
        const known = open.get(producerId);
        if (known !== undefined && random.chance(0.4)) {
          const isCommitted = random.chance(0.5);
          const identity = { producerId, producerEpoch: 0, number: known.number };
          apply(encodeEndsBy(1, 1, [{ ...identity, isCommitted, coordinatorTerm: 1 }]));
          if (isCommitted) committed.push(...known.records);
          open.delete(producerId);
        } else {
          const transaction = known ?? { number, records: [] };
          open.set(producerId, transaction);
          const baseOffset = stateMachine.log.endOffset;
          const options = { producerId, producerEpoch: 0, baseSequence: sequences[producerId]!, isTransactional: true };
          const batch = randomBatch(random, options);
          sequences[producerId]! += RecordBatch.at(batch)!.recordCount;
          apply(Buffer.concat([encodeTransactionalHeader(1, [transaction.number], false), batch]));
          transaction.records.push(
            ...recordsOf([{ baseOffset, nextOffset: 0, bytes: batch }]).map((record) => ({
              ...record,
              offset: record.offset + baseOffset,
            })),
          );
        }
        if (random.chance(0.1)) {
          to = Math.max(to, Math.min(stateMachine.log.endOffset - 1, stateMachine.lastStableOffset));
          apply(compact(to, removeTo));
          if (random.chance(0.5)) expect(await replicas[0]!.compact(16 * 24)).toBe(true);
        }
      }
      const contents: Buffer[] = [];
      for (const fixture of replicas) {
        expect(await fixture.compact()).toBe(true);
        await restart(fixture, await fixture.checkpoint());
        const batches = (await fixture.readAll()).filter(({ baseOffset }) => baseOffset < to);
        expect(batches.some(({ bytes, nextOffset }) => nextOffset <= to && RecordBatch.at(bytes)!.isControl)).toBe(
          false,
        );
        const below = committed.filter(({ offset }) => offset < to).sort((a, b) => a.offset - b.offset);
        expect(recordsOf(batches).filter(({ offset }) => offset < to)).toEqual(compacted(below, to, removeTo));
        contents.push(Buffer.concat(batches.map(({ bytes }) => bytes)));
      }
      expect(contents[0]!.equals(contents[1]!)).toBe(true);
    }
  });

  it('uses the old files after a crash and removes the unfinished new ones', async () => {
    const fixture = new PartitionFixture({ settings: { segmentBytes: 1_000 } });
    await fixture.start();
    const random = new SeededRandom(7);
    for (let i = 0; i < 60; i++) fixture.apply(batchesCommand([randomBatch(random)]));
    const all = recordsOf(await fixture.readAll());
    const to = fixture.stateMachine.log.endOffset - 1;
    fixture.apply(compact(to, 0));
    const checkpoint = await fixture.checkpoint();
    fixture.stateMachine.checkpointDurable(checkpoint.index);
    expect(await fixture.compact()).toBe(true);
    const files = fixture.platter.paths().length;
    // No later checkpoint is durable, so the restart uses this one's files.
    fixture.platter.crash(random);
    await fixture.start(checkpoint);
    expect(recordsOf(await fixture.readAll())).toEqual(all);
    await fixture.time.settle(fixture.stateMachine.log.tidy());
    expect(fixture.platter.paths().length).toBeLessThan(files);
    expect(await fixture.compact()).toBe(true);
    await restart(fixture, await fixture.checkpoint());
    expect(recordsOf(await fixture.readAll())).toEqual(compacted(all, to, 0));
  });

  it('evicts removed records from memory, even after an unchanged segment', async () => {
    const fixture = new PartitionFixture({ settings: { segmentBytes: 1_000 } });
    await fixture.start();
    const append = (key: string): void => {
      const record = { timestamp: 1_000, key: Buffer.from(key), value: Buffer.alloc(300) };
      fixture.apply(batchesCommand([encodeRecordBatch([record])]));
    };
    for (let i = 0; i < 6; i++) append(`once-${i}`);
    for (let i = 0; i < 9; i++) append(`often-${i % 2}`);
    const all = recordsOf(await fixture.readAll());
    const to = fixture.stateMachine.log.endOffset - 1;
    fixture.apply(compact(to, 0));
    expect(await fixture.compact()).toBe(true);
    expect(recordsOf(await fixture.readAll())).toEqual(compacted(all, to, 0));
  });

  it.each([0, 5, 20, 40])('finishes when retention deletes segments %i turns into a compaction', async (turns) => {
    // Segments that roll by time are small, and are rewritten as one group.
    const fixture = new PartitionFixture({ settings: { segmentBytes: 100_000 } });
    await fixture.start();
    const random = new SeededRandom(9);
    const { log } = fixture.stateMachine;
    for (let i = 0; i < 600; i++) {
      fixture.apply(batchesCommand([randomBatch(random)]));
      if (i % 60 === 0) log.sealBelow(log.endOffset);
    }
    const all = recordsOf(await fixture.readAll());
    const [start, to] = [log.segments[4]!.baseOffset, log.endOffset - 1];
    fixture.apply(compact(to, 0));
    const soon = fixture.time.soon.bind(fixture.time);
    let left = Math.ceil(all.length / 40) + turns;
    vi.spyOn(fixture.time, 'soon').mockImplementation((callback) => {
      if (left-- === 0) fixture.apply(moveLogStartCommand(start));
      soon(callback);
    });
    expect(await fixture.compact()).toBe(true);
    expect(log.startOffset).toBe(start);
    await restart(fixture, await fixture.checkpoint());
    const isKept = ({ offset }: Record): boolean => offset >= start;
    expect(recordsOf(await fixture.readAll()).filter(isKept)).toEqual(compacted(all, to, 0).filter(isKept));
  });

  it('writes no file for a segment from which it removes nothing', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    const recordOf = (key: number) => ({ timestamp: 0, key: Buffer.from(`${key}`), value: Buffer.alloc(5_000) });
    for (let key = 0; key < 60; key++) fixture.apply(batchesCommand([encodeRecordBatch([recordOf(key)])]));
    fixture.apply(compact(59, 0));
    await fixture.checkpoint();
    const writes = vi.spyOn(fixture.stateMachine.log.files, 'appendToSegment');
    expect(await fixture.compact(16 * 24)).toBe(true);
    expect(writes).not.toHaveBeenCalled();
  });

  it('keeps the old files until the checkpoint that drops them is durable, even if an earlier one has the same index', async () => {
    const fixture = new PartitionFixture({ settings: { segmentBytes: 1_000 } });
    await fixture.start();
    const random = new SeededRandom(13);
    for (let i = 0; i < 60; i++) fixture.apply(batchesCommand([randomBatch(random)]));
    const all = recordsOf(await fixture.readAll());
    fixture.apply(compact(fixture.stateMachine.log.endOffset - 1, 0));
    const earlier = await fixture.checkpoint();
    await fixture.compact();
    await fixture.checkpoint();
    fixture.stateMachine.checkpointDurable(earlier.index);
    await fixture.time.settle(fixture.stateMachine.log.exclusive(async () => {}));
    fixture.platter.crash(random, 'keep');
    await fixture.start(earlier);
    expect(recordsOf(await fixture.readAll())).toEqual(all);
  });

  it('rolls files at segment.bytes when batches grow, and removes them if the disk is too small', async () => {
    const fixture = new PartitionFixture({ settings: { segmentBytes: 100_000 } });
    const { platter } = fixture;
    await fixture.start();
    for (let i = 0; i < 40; i++) fixture.apply(batchesCommand([compressibleBatch(i)]));
    const all = recordsOf(await fixture.readAll());
    fixture.apply(compact(all.length - 1, 0));
    await fixture.checkpoint();
    const paths = platter.paths();
    platter.capacityBytes = platter.usedBytes + 600_000;
    const outcome = await fixture.tryToCompact({ freeMinBytes: 100_000 });
    expect(outcome).toMatchObject({ kind: 'noRoom' });
    expect(platter.paths()).toEqual(paths);
    await fixture.checkpoint();
    platter.capacityBytes += (outcome as { missingBytes: number }).missingBytes + 100_000;
    expect(await fixture.tryToCompact({ freeMinBytes: 100_000 })).toEqual({ kind: 'done' });
    await restart(fixture, await fixture.checkpoint());
    expect(Math.max(...fixture.stateMachine.log.segments.map(({ sizeBytes }) => sizeBytes))).toBeLessThanOrEqual(
      100_000,
    );
    expect(recordsOf(await fixture.readAll())).toEqual(compacted(all, all.length - 1, 0));
  });

  it('keeps compressed batches compressed under rules 2, even after a restart', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    for (let i = 0; i < 10; i++) fixture.apply(batchesCommand([compressibleBatch(i)]));
    const all = recordsOf(await fixture.readAll());
    fixture.apply(compact(all.length - 1, 0, 2));
    await restart(fixture, await fixture.checkpoint());
    await fixture.compact();
    expect(fixture.stateMachine.log.sizeBytes).toBeLessThan(5_000);
    expect(recordsOf(await fixture.readAll())).toEqual(compacted(all, all.length - 1, 0));
  });

  it('rebuilds a corrupt segment from an equally compacted replica with different segment boundaries', async () => {
    const damaged = new PartitionFixture({ settings: { segmentBytes: 1_000 } });
    const other = new PartitionFixture({ settings: { segmentBytes: 2_500 } });
    const random = new SeededRandom(11);
    for (const fixture of [damaged, other]) await fixture.start();
    for (let i = 0; i < 80; i++) {
      const command = batchesCommand([randomBatch(random)]);
      for (const fixture of [damaged, other]) fixture.apply(command);
    }
    for (const fixture of [damaged, other]) {
      fixture.apply(compact(fixture.stateMachine.log.endOffset - 10, 0));
      expect(await fixture.compact()).toBe(true);
      await restart(fixture, await fixture.checkpoint());
    }
    const expected = await other.readAll();
    const { log } = damaged.stateMachine;
    for (const segment of [...log.segments]) {
      damaged.platter.flipBit(segment.logPath, 70, 3);
      const read = (offset: number): Promise<Uint8Array> => {
        const first = expected.findIndex(({ nextOffset }) => nextOffset > offset);
        return Promise.resolve(Buffer.concat(expected.slice(first, first + 3).map(({ bytes }) => bytes)));
      };
      expect(await damaged.time.settle(rebuildSegment(log, segment, read))).toBeGreaterThanOrEqual(0);
    }
    const actual = await damaged.readAll();
    const all = (batches: readonly StoredBatch[]): Buffer => Buffer.concat(batches.map(({ bytes }) => bytes));
    expect(all(actual).equals(all(expected))).toBe(true);
  });
});
