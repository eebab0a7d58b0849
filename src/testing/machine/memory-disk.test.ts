import { describe, expect, it } from 'vitest';
import { itKeepsTheDiskContract } from '../../../test/simulation/disk-contract.ts';
import { MemoryDisk } from './memory-disk.ts';

describe('MemoryDisk', () => {
  itKeepsTheDiskContract(async () => ({ disk: new MemoryDisk(), settle: (promise) => promise }));

  it('does not bring truncated bytes back when a file grows again', async () => {
    const file = await new MemoryDisk().openFile('a', { create: true });
    await file.write(0, [Uint8Array.of(1, 2, 3)]);
    await file.truncate(1);
    await file.write(3, [Uint8Array.of(4)]);
    expect([...(await file.read(0, 10))]).toEqual([1, 0, 0, 4]);
  });
});
