import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  batchesCommand,
  moveLogStartCommand,
  PartitionFixture,
  splitBatches,
} from '../../../../test/support/partition-fixture.ts';
import { Codec } from '../../../kafka-protocol/compression.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { encodeCompactionCommand } from '../partition-command.ts';
import { findByTimestamp } from '../timestamp-lookup.ts';
import { rebuildSegment } from './rebuild-segment.ts';

async function compactedLog() {
  const fixture = new PartitionFixture({ settings: { segmentBytes: 2_000 } });
  const { log } = await fixture.start();
  const put = (key: string, valueBytes = 400, timestamp = 1_000): void => {
    const record = { timestamp, key: Buffer.from(key), value: valueBytes === 0 ? null : Buffer.alloc(valueBytes) };
    fixture.apply(batchesCommand([encodeRecordBatch([record])], 0));
  };
  const compact = async (to = log.endOffset, removeTo = 0): Promise<void> => {
    fixture.apply(encodeCompactionCommand({ kind: 'compact', timeMs: 0, to, removeTo, rules: 2 }));
    await fixture.compact();
  };
  const offsetsOf = async (read: ReturnType<typeof log.read>): Promise<number[]> => {
    const { pieces } = (await fixture.time.settle(Promise.resolve(read)))!;
    return splitBatches(pieces).map(({ baseOffset }) => baseOffset);
  };
  return { fixture, log, put, compact, offsetsOf };
}

it('a read of a compacted log returns the next batches or none, for any offset and limit', async () => {
  const records = fc.array(fc.tuple(fc.nat(9), fc.constantFrom(10, 300, 900)), { minLength: 10, maxLength: 30 });
  await fc.assert(
    fc.property(records, async (written) => {
      const { fixture, log, put, compact, offsetsOf } = await compactedLog();
      for (const [key, valueBytes] of written) put(`${key}`, valueBytes);
      await compact();
      const kept = (await fixture.readAll()).map(({ baseOffset }) => baseOffset);
      for (let offset = log.endOffset - 1; offset >= 0; offset--) {
        for (const maxBytes of [200, 500, 5_000]) {
          const read = await offsetsOf(log.read(offset, maxBytes, false));
          expect(read).toEqual(kept.filter((each) => each >= offset).slice(0, read.length));
          if (maxBytes === 5_000) expect(read.length).toBeGreaterThan(0);
        }
      }
    }),
    { seed: 1, numRuns: 40 },
  );
});

it("a read in the gap at a segment's end skips no records when the segment is merged concurrently", async () => {
  const { fixture, log, put, compact, offsetsOf } = await compactedLog();
  for (const key of 'abxxcdxxefghijkx') put(key);
  await compact();
  put('b');
  const { files } = fixture.resources;
  const use = files.use.bind(files);
  let release!: () => void;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  files.use = async (path) => {
    files.use = use;
    const used = await use(path);
    await released;
    return used;
  };
  const read = log.read(2, 100_000, true);
  await compact();
  release();
  expect((await offsetsOf(read))[0]).toBe(4);
});

it('a lookup by time skips no segment that compaction replaces meanwhile', async () => {
  const { fixture, log, put, compact } = await compactedLog();
  for (const [index, timestamp] of [100, 10, 200, 300, 400].entries()) {
    put('aoaac'[index]!, 10, timestamp);
    if (index % 2 === 1) log.sealBelow(index + 1);
  }
  const find = log.offsetBeforeTimestamp.bind(log);
  let release!: () => void;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  log.offsetBeforeTimestamp = (segment, timestampMs) => find(segment, timestampMs).finally(() => released);
  const found = findByTimestamp(log, 50);
  await compact(4);
  release();
  expect((await fixture.time.settle(found))?.offset).toBe(3);
});

it('a tombstone is kept if it follows an unreadable batch, which may contain its key', async () => {
  const { fixture, put, compact } = await compactedLog();
  put('before', 0);
  const compression = { codec: Codec.gzip, compress: () => Buffer.from('unreadable') };
  fixture.apply(batchesCommand([encodeRecordBatch([{ timestamp: 1, value: null }], { compression })], 0));
  put('after', 0);
  put('last');
  await compact();
  await compact(4, 4);
  expect((await fixture.readAll()).map(({ baseOffset }) => baseOffset)).toEqual([1, 2, 3]);
});

it.each([8, 15])('a segment that is compacted up to offset 10 is rebuilt with its log start at %i', async (start) => {
  const [damaged, other] = [await compactedLog(), await compactedLog()];
  for (const { fixture, put, compact } of [damaged, other]) {
    for (let index = 0; index < 20; index++) put(`${index % 3}`, 1);
    await compact(10);
    fixture.apply(moveLogStartCommand(start));
  }
  const batches = await other.fixture.readAll();
  const read = async (offset: number) =>
    Buffer.concat(batches.filter(({ nextOffset }) => nextOffset > offset).map(({ bytes }) => bytes));
  const { fixture, log } = damaged;
  expect(await fixture.time.settle(rebuildSegment(log, log.segments[0]!, read))).toBeDefined();
  expect(await fixture.readAll()).toEqual(batches);
});
