import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { FakeTierablePartition } from '../../../test/fakes/fake-tierable-partition.ts';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SimulatedBucket } from '../../../test/simulation/simulated-object-store.ts';
import { testBatch } from '../../../test/support/partition-fixture.ts';
import { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import type { LogRead } from '../../broker/partition/log/segmented-log.ts';
import { storedBaseOffset, storedNextOffset } from '../../broker/partition/log/stored-batch.ts';
import { withExtents } from '../../broker/partition/tier/cold-places.ts';
import { type TieredExtent, tieredKey } from '../../broker/partition/tier/tiered-extent.ts';
import { ObjectStoreError } from '../../std/object-store.ts';
import { Pace } from '../../std/pace.ts';
import { BucketReader } from './bucket-reader.ts';
import { ChunkCache } from './chunk-cache.ts';
import { readExtent } from './read-extent.ts';

const PREFIX = 'cluster/';

interface Options {
  readonly objectBytes?: number;
  readonly chunkBytes?: number;
  readonly limitBytes?: number;
}

class Fixture {
  readonly time = new SimulatedTime();
  readonly bucket = new SimulatedBucket(this.time);
  readonly log = new FakeTierablePartition();
  readonly chunks: ChunkCache;
  readonly reader: BucketReader;
  readonly #objectBytes: number;
  /** Peaks of concurrent requests and of memory. */
  requestsMax = 0;
  usedBytesMax = 0;

  constructor({ objectBytes = 4_000, chunkBytes = 1_000, limitBytes = 20_000 }: Options = {}) {
    this.#objectBytes = objectBytes;
    const store = this.bucket.connect();
    let requests = 0;
    const read: typeof store.read = async (key, range) => {
      this.requestsMax = Math.max(this.requestsMax, ++requests);
      this.usedBytesMax = Math.max(this.usedBytesMax, this.chunks.usedBytes);
      return store.read(key, range).finally(() => requests--);
    };
    this.chunks = new ChunkCache({
      store: Object.assign(Object.create(store) as typeof store, { read }),
      environment: { clock: this.time, timers: this.time },
      pace: new Pace({ clock: this.time, timers: this.time }, Number.MAX_SAFE_INTEGER),
      limitBytes,
      chunkBytes,
      onFetched: () => undefined,
    });
    this.reader = new BucketReader({
      open: async () => [],
      chunks: this.chunks,
      keyOf: (log, extent) => PREFIX + tieredKey(log, extent),
      chunkBytes,
      clock: this.time,
    });
  }

  /** Appends the batches and puts everything into the bucket. */
  async fill(batches: readonly Uint8Array[]): Promise<void> {
    this.log.append(batches);
    for (let next = this.log.untiered(); next !== undefined; next = this.log.untiered()) {
      const rules = { objectBytes: this.#objectBytes, indexIntervalBytes: 500 };
      const { extent, content } = (await readExtent(this.log, next, rules))!;
      const named = { ...extent, term: 1, nonce: String(extent.base).padStart(16, '0') };
      this.bucket.change(this.keyOf(named), Buffer.concat(content));
      await this.log.addExtent(named);
    }
  }

  keyOf(extent: TieredExtent): string {
    return PREFIX + tieredKey(this.log, extent);
  }

  read(offset: number, maxBytes = 1_000, atLeastOne = true): Promise<LogRead | undefined> {
    const extent = this.log.extents.find(({ next }) => next > offset)!;
    return this.time.settle(this.reader.read(this.log, extent, offset, { maxBytes, atLeastOne }));
  }
}

/** Reads each extent like a partition in Fetch requests, which prepare all and wait for the first. */
async function consume(
  { log, time, reader }: Fixture,
  extents: readonly TieredExtent[],
  pauseMs: number,
  readsMax: number,
): Promise<void> {
  const offsets = new Map(extents.map((extent) => [extent, extent.base]));
  while (offsets.size > 0) {
    const ready: TieredExtent[] = [];
    await new Promise<void>((resolve) => {
      for (const [extent, offset] of offsets) {
        reader.prepare(withExtents(log, [extent]), extent, offset, {
          isWaiting: () => ready.length === 0,
          ready: () => {
            ready.push(extent);
            time.soon(resolve);
          },
        });
      }
    });
    for (const extent of ready.slice(0, readsMax)) {
      const limit = { maxBytes: 4_000, atLeastOne: true };
      const { nextOffset } = (await reader.read(withExtents(log, [extent]), extent, offsets.get(extent)!, limit))!;
      offsets.delete(extent);
      if (nextOffset < extent.next) offsets.set(extent, nextOffset);
    }
    await new Promise<void>((resolve) => time.after(pauseMs, resolve));
  }
}

const BATCHES = fc.array(
  fc.record({
    records: fc.integer({ min: 1, max: 4 }),
    // Some batches span several chunks, and some exceed the whole cache.
    valueBytes: fc.oneof(fc.integer({ min: 0, max: 400 }), fc.integer({ min: 0, max: 8_000 })),
    timestampMs: fc.integer({ min: 0, max: 40 }).map((ms) => ms * 10),
  }),
  { minLength: 1, maxLength: 25 },
);

describe('BucketReader', () => {
  it('returns batches from any offset, for any sizes and limits', async () => {
    await fc.assert(
      fc.property(
        BATCHES,
        fc.record({
          objectBytes: fc.integer({ min: 1, max: 30_000 }),
          chunkBytes: fc.integer({ min: 100, max: 5_000 }),
          limitBytes: fc.integer({ min: 1, max: 30_000 }),
        }),
        fc.nat(),
        fc.integer({ min: 0, max: 10_000 }),
        async (descriptions, options, at, maxBytes) => {
          const fixture = new Fixture(options);
          const { log } = fixture;
          await fixture.fill(descriptions.map(testBatch));
          const first = at % log.end;
          const bytes: Uint8Array[] = [];
          for (let offset = first; offset < log.end;) {
            const read = (await fixture.read(offset, maxBytes))!;
            expect(read.sizeBytes).toBe(read.pieces.reduce((sum, { length }) => sum + length, 0));
            expect(read.nextOffset).toBeGreaterThan(offset);
            if (read.sizeBytes > maxBytes) expect(read.nextOffset).toBe(storedNextOffset(read.pieces[0]!, 0));
            bytes.push(...read.pieces);
            offset = read.nextOffset;
          }
          const expected = log.batches.filter((batch) => storedNextOffset(batch, 0) > first);
          expect(Buffer.concat(bytes).equals(Buffer.concat(expected))).toBe(true);
        },
      ),
      { seed: 1, numRuns: 100 },
    );
  });

  it.each([true, false])(
    'looks up single batches and keeps no room for them (with an index: %s)',
    async (isIndexed) => {
      const fixture = new Fixture({ objectBytes: 1e6, limitBytes: 3_000 });
      const { log, reader, time, bucket } = fixture;
      await fixture.fill(Array.from({ length: 300 }, () => testBatch()));
      const extent = { ...log.extents[0]!, ...(!isIndexed && { indexBytes: 0 }) };
      let downloadedBytes = 0;
      bucket.onRead = (_, sizeBytes) => {
        downloadedBytes += sizeBytes;
      };
      for (let offset = 49; offset < 300; offset += 50) {
        const read = await time.settle(
          reader.read(log, extent, offset, { maxBytes: 1, atLeastOne: true, isLookup: true }),
        );
        expect(Buffer.concat(read!.pieces).equals(log.batches[offset]!)).toBe(true);
      }
      expect(time.now).toBeLessThan(3_000);
      expect(downloadedBytes).toBeLessThan((isIndexed ? 0.6 : 1.2) * extent.sizeBytes);
    },
  );

  it('needs no request to look up a batch of a small object that is cached', async () => {
    const fixture = new Fixture();
    const { log, reader, time, bucket } = fixture;
    await fixture.fill(Array.from({ length: 10 }, () => testBatch()));
    await fixture.read(0);
    bucket.faults.unavailable = true;
    const lookup = reader.read(log, log.extents[0]!, 8, { maxBytes: 1, atLeastOne: true, isLookup: true });
    expect((await time.settle(lookup))?.nextOffset).toBe(9);
  });

  it('finds the first record at or after a timestamp', async () => {
    await fc.assert(
      fc.property(BATCHES, fc.nat(), fc.nat(450), async (descriptions, at, timestampMs) => {
        const fixture = new Fixture({ objectBytes: 1_000_000 });
        const { log, reader, time } = fixture;
        await fixture.fill(descriptions.map((description) => testBatch({ ...description, records: 1 })));
        const from = at % log.end;
        const found = await time.settle(reader.findByTimestamp(log, log.extents[0]!, from, timestampMs));
        expect(found?.offset).toBe(log.firstAsNew(from, timestampMs));
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it('fetches each chunk once for sequential consumers, with bounded concurrency and memory', async () => {
    const fixture = new Fixture({ objectBytes: 30_000, chunkBytes: 2_000, limitBytes: 20_000 });
    const { log, time, reader, bucket } = fixture;
    await fixture.fill(Array.from({ length: 400 }, () => testBatch({ valueBytes: 200 })));
    const scan = async (): Promise<void> => {
      for (let offset = 0; offset < log.end;) {
        const extent = log.extents.find(({ next }) => next > offset)!;
        offset = (await reader.read(log, extent, offset, { maxBytes: 1_000, atLeastOne: true }))!.nextOffset;
      }
    };
    await time.settle(Promise.all([scan(), scan(), scan()]));
    const chunks = log.extents.reduce((sum, { sizeBytes }) => sum + Math.ceil(sizeBytes / 2_000), 0);
    expect(bucket.calls).toBe(chunks);
    expect(reader.misses).toBeLessThan(chunks);
    expect(fixture.requestsMax).toBeGreaterThan(3);
    expect(fixture.requestsMax).toBeLessThanOrEqual(8);
    expect(fixture.usedBytesMax).toBeLessThanOrEqual(20_000);
  });

  it('serves many consumers in turn when the cache is small', async () => {
    const fixture = new Fixture({ objectBytes: 2_000, chunkBytes: 3_000, limitBytes: 6_000 });
    const { log, time, reader } = fixture;
    await fixture.fill(Array.from({ length: 300 }, () => testBatch({ valueBytes: 200 })));
    const scan = async (extent: TieredExtent): Promise<number> => {
      let sizeBytes = 0;
      for (let offset = extent.base; offset < extent.next;) {
        const read = (await reader.read(log, extent, offset, { maxBytes: 10_000, atLeastOne: true }))!;
        offset = read.nextOffset;
        sizeBytes += read.sizeBytes;
      }
      return sizeBytes;
    };
    expect(await time.settle(Promise.all(log.extents.map(scan)))).toEqual(log.extents.map((each) => each.sizeBytes));
    expect(fixture.usedBytesMax).toBeLessThanOrEqual(6_000);
  });

  it('finishes every replay, with few repeated bytes, however many readers share a cache', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 40 }),
        fc.integer({ min: 2_000, max: 40_000 }),
        fc.constantFrom([100], [700], [100, 700], [2_500]),
        async (readers, limitBytes, sizes) => {
          const fixture = new Fixture({ objectBytes: 20_000, chunkBytes: 3_000, limitBytes });
          const { log, time, reader, bucket } = fixture;
          for (let count = 0; count < readers; count++) {
            const length = Math.floor(15_000 / sizes.at(-1)!);
            await fixture.fill(Array.from({ length }, (_, at) => testBatch({ valueBytes: sizes[at % sizes.length]! })));
          }
          let downloadedBytes = 0;
          bucket.onRead = (_, sizeBytes) => {
            downloadedBytes += sizeBytes;
          };
          const scan = async (extent: TieredExtent): Promise<void> => {
            const alone = withExtents(log, [extent]);
            for (let offset = extent.base; offset < extent.next;)
              offset = (await reader.read(alone, extent, offset, { maxBytes: 1_000, atLeastOne: true }))!.nextOffset;
          };
          await time.settle(Promise.all(log.extents.map(scan)));
          expect(downloadedBytes / log.extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)).toBeLessThan(1.3);
          expect(fixture.usedBytesMax).toBeLessThanOrEqual(Math.max(limitBytes, sizes.at(-1)! + 200));
          await time.runFor(10_000);
          expect(fixture.chunks.usedBytes).toBeLessThanOrEqual(limitBytes);
        },
      ),
      { seed: 1, numRuns: 40 },
    );
  });

  it('gives a reader its turn while others keep reading the chunks that fill the cache', async () => {
    const fixture = new Fixture({ objectBytes: 2_000, chunkBytes: 3_000, limitBytes: 6_000 });
    const { log, time, reader, chunks } = fixture;
    for (let count = 0; count < 3; count++)
      await fixture.fill(Array.from({ length: 9 }, () => testBatch({ valueBytes: 200 })));
    const peek = (extent: TieredExtent) => reader.read(log, extent, extent.base + 1, { maxBytes: 1, atLeastOne: true });
    const [first, second, third] = log.extents.filter(({ sizeBytes }) => sizeBytes > 2_000);
    for (const extent of [first!, second!]) await time.settle(peek(extent));
    let isServed = false;
    void peek(third!).then(() => {
      isServed = true;
    });
    let blockedMs = 0;
    for (let turn = 0; turn < 8 && !isServed; turn++) {
      void Promise.all([peek(first!), peek(second!)]);
      await time.runFor(500);
      blockedMs = Math.max(blockedMs, chunks.blockedMs);
    }
    expect(isServed).toBe(true);
    expect(blockedMs).toBeGreaterThan(1_000);
  });

  it('does not make a reader of several partitions wait for its own chunks', async () => {
    const fixture = new Fixture({ objectBytes: 1_000_000, chunkBytes: 6_000, limitBytes: 18_000 });
    const { log, time, bucket } = fixture;
    const sizes = [15_000, 9_000, 2_000, 11_000];
    for (let count = 0; count < 2; count++)
      await fixture.fill(Array.from({ length: 40 }, (_, at) => testBatch({ valueBytes: sizes[at % sizes.length]! })));
    let downloadedBytes = 0;
    bucket.onRead = (_, sizeBytes) => {
      downloadedBytes += sizeBytes;
    };
    for (let at = 0; at < 40; at++) for (const { base } of log.extents) await fixture.read(base + at);
    expect(time.now).toBeLessThan(10_000);
    expect(downloadedBytes / log.extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)).toBeLessThan(1.3);
  });

  it('does not make a large batch wait for a chunk whose Fetch request has ended', async () => {
    const fixture = new Fixture({ objectBytes: 1, chunkBytes: 20_000, limitBytes: 18_000 });
    const { log, time, reader } = fixture;
    for (const valueBytes of [17_000, 2_000, 17_000]) await fixture.fill([testBatch({ valueBytes })]);
    await fixture.read(0);
    reader.prepare(log, log.extents[1]!, 1);
    await time.runFor(200);
    await fixture.read(2);
    expect(time.now).toBeLessThan(1_000);
  });

  it.each([
    [1, 5, 50, 1_200],
    [4, 5, 50, 1_200],
    [4, 200, 1, 1_200],
    [4, 1_000, 8, 3_000],
    [4, 5_000, 50, 3_000],
  ])(
    'bounds downloads for %i consumers that pause %i ms after %i reads',
    async (consumers, pauseMs, readsMax, callsMax) => {
      const fixture = new Fixture({ objectBytes: 1_000_000, chunkBytes: 16_000, limitBytes: 108_000 });
      const { log, time, bucket } = fixture;
      for (let count = 0; count < 100; count++)
        await fixture.fill(Array.from({ length: 100 }, () => testBatch({ valueBytes: 180 })));
      let downloadedBytes = 0;
      bucket.onRead = (_, sizeBytes) => {
        downloadedBytes += sizeBytes;
      };
      const shares = Array.from({ length: consumers }, (_, own) =>
        log.extents.filter((_, at) => at % consumers === own),
      );
      await time.settle(Promise.all(shares.map((share) => consume(fixture, share, pauseMs, readsMax))));
      expect(bucket.calls).toBeLessThan(callsMax);
      expect(downloadedBytes / log.extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)).toBeLessThan(1.3);
    },
  );

  it('fetches again after corruption in transit, and never serves corrupt data', async () => {
    const fixture = new Fixture({ objectBytes: 100_000 });
    const { log, bucket } = fixture;
    await fixture.fill(Array.from({ length: 20 }, () => testBatch({ valueBytes: 200 })));
    const key = fixture.keyOf(log.extents[0]!);
    const intact = bucket.contentOf(key)!;
    const size = log.batches[0]!.length;
    const damaged = Uint8Array.from(intact);
    damaged[10 * size + 100]! ^= 1;

    bucket.change(key, damaged);
    const forget = vi.spyOn(fixture.chunks, 'forget').mockImplementationOnce((object) => {
      bucket.change(key, intact);
      fixture.chunks.forget(object);
    });
    expect((await fixture.read(10))!.nextOffset).toBeGreaterThan(10);
    expect(forget).toHaveBeenCalled();

    bucket.change(key, damaged);
    fixture.chunks.forget(key);
    expect(storedBaseOffset((await fixture.read(9))!.pieces[0]!, 0)).toBe(9);
    await expect(fixture.read(10)).rejects.toThrow(PartitionDamageError);
    await expect(fixture.read(10)).rejects.toThrow(`Corruption in ${key}: at position ${10 * size}, checksum is`);
  });

  it('distinguishes a missing object from an unavailable bucket', async () => {
    const fixture = new Fixture();
    const { log, bucket } = fixture;
    await fixture.fill(Array.from({ length: 40 }, () => testBatch({ valueBytes: 200 })));
    bucket.faults.unavailable = true;
    await expect(fixture.read(0)).rejects.toThrow(ObjectStoreError);
    bucket.faults.unavailable = false;
    expect((await fixture.read(0))!.sizeBytes).toBeGreaterThan(0);
    bucket.change(fixture.keyOf(log.extents[1]!), undefined);
    expect(await fixture.read(log.extents[1]!.base + 1)).toBeUndefined();
  });

  it('still reads ahead when the cache is full of abandoned chunks', async () => {
    const { bucket, chunks, time } = new Fixture();
    bucket.change('object', Buffer.alloc(30_000));
    const placeOf = (index: number) => ({ key: 'object', from: 1_000 * index, to: 1_000 * (index + 1) });
    for (let index = 0; index < 20; index++) {
      chunks.readAhead(placeOf(index), 30_000);
      await time.runFor(100);
    }
    await time.runFor(60_000);
    chunks.readAhead(placeOf(25), 30_000);
    await time.runFor(1_000);
    expect(chunks.has(placeOf(25))).toBe(true);
  });
});
