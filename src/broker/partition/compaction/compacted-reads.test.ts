import fc from 'fast-check';
import { expect, it } from 'vitest';
import { batchesCommand, PartitionFixture, splitBatches } from '../../../../test/support/partition-fixture.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { encodeCompactionCommand } from '../partition-command.ts';

async function compactedLog() {
  const fixture = new PartitionFixture({ settings: { segmentBytes: 2_000 } });
  const { log } = await fixture.start();
  const put = (key: string, valueBytes = 400): void => {
    const record = { timestamp: 1_000, key: Buffer.from(key), value: Buffer.alloc(valueBytes) };
    fixture.apply(batchesCommand([encodeRecordBatch([record])], 0));
  };
  const compact = async (): Promise<void> => {
    fixture.apply(encodeCompactionCommand({ kind: 'compact', timeMs: 0, to: log.endOffset, removeTo: 0, rules: 2 }));
    await fixture.compact();
  };
  const offsetsOf = async (read: ReturnType<typeof log.read>): Promise<number[]> => {
    const { pieces } = (await fixture.time.settle(Promise.resolve(read)))!;
    return splitBatches(pieces).map(({ baseOffset }) => baseOffset);
  };
  return { fixture, log, put, compact, offsetsOf };
}

it('a read of a compacted log gives the next batches or none, whatever its offset and limit', async () => {
  const records = fc.array(fc.tuple(fc.nat(9), fc.constantFrom(10, 300, 900)), { minLength: 10, maxLength: 30 });
  await fc.assert(
    fc.asyncProperty(records, async (written) => {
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

it('a read in the gap at the end of a segment skips nothing that is merged with that segment meanwhile', async () => {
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
