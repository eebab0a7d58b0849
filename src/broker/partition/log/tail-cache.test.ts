import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import type { LogSegment } from './log-segment.ts';
import { TailCache, type TailChunk, type TailOwner } from './tail-cache.ts';

const PAGE_BYTES = 1_000_000;
const MACHINE = { timers: new SimulatedTime().machine() };
const SEGMENT = { sizeBytes: 0, nextOffset: 0 } as LogSegment;

function ownerOf(cache: TailCache): TailOwner {
  return { dropOldestChunk: (chunk) => cache.release(chunk), writeOutSoon: () => undefined };
}

/** A chunk with one batch, which is in its file. */
function fill(cache: TailCache, owner: TailOwner): TailChunk {
  const chunk = cache.allocate(owner, SEGMENT, PAGE_BYTES, 0);
  chunk.add(PAGE_BYTES, 0, 1);
  chunk.writtenBytes = PAGE_BYTES;
  cache.reclaim();
  return chunk;
}

it('a released page is freed at once, even while older pages of other partitions remain', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const cache = new TailCache(10 * PAGE_BYTES, MACHINE);
  const old = fill(cache, ownerOf(cache));
  const follower = ownerOf(cache);
  const pages: WeakRef<object>[] = [];
  for (let i = 0; i < 100; i++) {
    const chunk = fill(cache, follower);
    pages.push(new WeakRef(chunk.page.buffer));
    cache.release(chunk);
  }
  // A WeakRef keeps its target alive until the end of the event loop turn.
  await new Promise((resolve) => setImmediate(resolve));
  collect();
  expect(pages.filter((page) => page.deref() !== undefined).length).toBeLessThanOrEqual(1);
  expect(old.isEvicted).toBe(false);
  expect(cache.usedBytes).toBe(PAGE_BYTES);
});

it('the oldest pages are evicted first when the budget is exceeded', () => {
  const cache = new TailCache(3 * PAGE_BYTES, MACHINE);
  const owners = [ownerOf(cache), ownerOf(cache)];
  const chunks = Array.from({ length: 6 }, (_, i) => fill(cache, owners[i % 2]!));
  expect(chunks.map(({ isEvicted }) => isEvicted)).toEqual([true, true, true, false, false, false]);
  cache.release(chunks[4]!);
  chunks.push(fill(cache, owners[0]!), fill(cache, owners[1]!));
  expect(chunks.map(({ isEvicted }) => isEvicted)).toEqual([true, true, true, true, true, false, false, false]);
  expect(cache.usedBytes).toBe(3 * PAGE_BYTES);
});

it('a page that alone makes the cache overfull is written without a further append', () => {
  const cache = new TailCache(PAGE_BYTES / 8, MACHINE);
  let chunk: TailChunk | undefined;
  const owner: TailOwner = {
    dropOldestChunk: (oldest) => cache.release(oldest),
    writeOutSoon: () => {
      chunk!.writtenBytes = chunk!.usedBytes;
    },
  };
  chunk = cache.allocate(owner, SEGMENT, PAGE_BYTES, 0);
  cache.reclaim();
  chunk.add(PAGE_BYTES, 0, 1);
  expect(cache.isOverfull).toBe(true);
  let hasRoom = false;
  cache.whenRoom(() => {
    hasRoom = true;
  });
  cache.reclaim();
  expect(hasRoom).toBe(true);
});
