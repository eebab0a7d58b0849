import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, test } from 'vitest';
import { blockBytesOf, totalBytesIn } from './block-size.ts';

describe('blockBytesOf()', () => {
  // As reported by Node versions without `frsize`.
  const stats = Object.assign(statfsSync(tmpdir()), { frsize: 0 });

  test('uses the allocation block size, not the preferred I/O size', async () => {
    expect(await blockBytesOf(tmpdir(), { ...stats, bsize: 2 ** 20 })).toBe(stats.bsize);
    expect(await blockBytesOf(tmpdir(), Object.assign({ ...stats, bsize: 2 ** 20 }, { frsize: 512 }))).toBe(512);
    expect(await blockBytesOf(tmpdir(), stats)).toBe(stats.bsize);
  });

  test('falls back to bsize if df fails', async () => {
    expect(await blockBytesOf('/there/is/no/such/directory', { ...stats, bsize: 2 ** 20 })).toBe(2 ** 20);
    expect(
      totalBytesIn('Filesystem 1024-blocks Used Available Capacity Mounted on\nmine 0 0 0 - /x\n'),
    ).toBeUndefined();
  });
});
