import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { batchesCommand, PartitionFixture, testBatch } from '../../../../test/support/partition-fixture.ts';
import { PageOwner } from '../../../std/page-owner.ts';
import { MemoryBudget } from '../../network/memory-budget.ts';
import { PartitionDamageError } from './partition-damage-error.ts';

/** A log of 40 batches with one record each. A read gets two of them. */
async function startLog(budgetBytes = 2 ** 20) {
  const fixture = new PartitionFixture({ tailBytesMax: 8_192, settings: { segmentBytes: 30_000 } });
  const { log } = await fixture.start();
  const budget = new MemoryBudget(budgetBytes);
  const append = async (count: number) => {
    for (let left = count; left > 0; left--)
      fixture.apply(batchesCommand([testBatch({ records: 1, valueBytes: 1_000 })]));
    await fixture.checkpoint();
  };
  const read = async (offset: number, isOwned = true) => {
    const owner = isOwned ? new PageOwner(budget) : undefined;
    const result = await fixture.time.settle(Promise.resolve(log.read(offset, 2_500, true, owner)));
    return { ...result!, offset, owner };
  };
  await append(40);
  return { fixture, log, budget, append, read };
}

describe('lent pages', () => {
  it('keep their bytes while any reader holds them, whatever the others release', async () => {
    const step = fc.record({ reader: fc.nat(2), appends: fc.nat(4), use: fc.constantFrom('own', 'hold', 'release') });
    const property = fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), async (steps) => {
      const { fixture, log, append, read } = await startLog();
      const offsets = [0, 38, 38];
      const held = [];
      for (const { reader, appends, use } of steps) {
        const result = await read(Math.min(offsets[reader]!, log.endOffset - 1), use !== 'own');
        offsets[reader] = result.nextOffset;
        if (use === 'release') result.owner!.release();
        else held.push(result);
        await append(appends);
      }
      const batches = (await fixture.readAll()).map(({ bytes }) => bytes);
      for (const { pieces, offset, nextOffset } of held)
        expect(Buffer.concat(pieces).equals(Buffer.concat(batches.slice(offset, nextOffset)))).toBe(true);
    });
    await fc.assert(property, { numRuns: 20, seed: 1 });
  });

  it.each([
    ['a file', 0],
    ['the tail', 39],
  ])('of %s are used again after their release', async (_, offset) => {
    const { append, read } = await startLog();
    const { pieces, owner } = await read(offset);
    await append(20);
    expect(pieces[0]!.length).toBeGreaterThan(1_000);
    owner!.release();
    expect(pieces[0]).toHaveLength(0);
  });
});

describe('reading ahead', () => {
  it('serves a sequential reader without a wait, and frees everything after it has left', async () => {
    const { fixture, budget, read } = await startLog();
    const { clock, readPages } = fixture.resources;
    const waited = [];
    for (const offset of [0, 2, 4, 6]) {
      const beganMs = clock.monotonicMs();
      (await read(offset)).owner!.release();
      waited.push(clock.monotonicMs() > beganMs);
      await fixture.time.runFor(100);
    }
    expect(waited).toEqual([true, true, false, false]);
    expect(budget.usedBytes).toBeGreaterThan(2_500);
    await fixture.time.runFor(15_000);
    expect([budget.usedBytes, readPages.sizeBytes]).toEqual([0, 0]);
  });

  it('serves each of several readers at the same offset at once', async () => {
    const { fixture, log, budget, read } = await startLog();
    for (const offset of [0, 0, 2, 2]) await read(offset);
    await fixture.time.runFor(100);
    const reads = [1, 2].map(() => log.read(4, 2_500, true, new PageOwner(budget)));
    expect(reads).toMatchObject([{ nextOffset: 6 }, { nextOffset: 6 }]);
  });

  it('leaves a batch above the limit to the read that needs it', async () => {
    const { fixture, append, read } = await startLog();
    fixture.apply(batchesCommand([testBatch({ records: 1, valueBytes: 5_000 })]));
    await append(20);
    const ends = [];
    for (const offset of [36, 38, 40, 41]) ends.push((await read(offset)).nextOffset);
    expect(ends).toEqual([38, 40, 41, 43]);
  });

  it.each([
    ['for a reader that jumps', 2 ** 20, [0, 10, 5]],
    ['when responses need the memory', 100_000, [0, 2, 4]],
  ])('is left out %s', async (_, budgetBytes, offsets) => {
    const { budget, read } = await startLog(budgetBytes);
    for (const offset of offsets) await read(offset);
    expect(budget.takenBytes).toBe(0);
  });

  it('does not open the file of a log that was closed during the wait', async () => {
    const { fixture, log, read } = await startLog();
    const { bytes } = (await fixture.readAll())[4]!;
    await fixture.time.settle(log.patch(log.segments[0]!, 4 * bytes.length, new Uint8Array(100)));
    for (const offset of [0, 2]) await read(offset);
    const [result] = await Promise.all([read(4), log.close()]);
    expect([result.sizeBytes, fixture.resources.files.openCount]).toEqual([0, 0]);
  });

  it.each([false, true])('reports a corrupt batch, unless it was repaired meanwhile (%s)', async (isRepaired) => {
    const { fixture, log, read } = await startLog();
    const { bytes } = (await fixture.readAll())[4]!;
    const write = (batch: Uint8Array) => fixture.time.settle(log.patch(log.segments[0]!, 4 * bytes.length, batch));
    await write(bytes.with(500, ~bytes[500]!));
    for (const offset of [0, 2]) await read(offset);
    await fixture.time.runFor(100);
    if (!isRepaired) return expect(read(4)).rejects.toThrow(PartitionDamageError);
    await write(bytes);
    expect(await read(4)).toMatchObject({ nextOffset: 6 });
  });
});
