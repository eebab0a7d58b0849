import fs, { fstatSync, statSync } from 'node:fs';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DirectoryLock } from './directory-lock.ts';

test("the parents of a new data directory are synced, also with the FileHandle of Yarn's Plug'n'Play", async () => {
  const root = await mkdtemp(join(tmpdir(), 'make-directory-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const handle = await open(join(root, 'file'), 'w');
  await handle.close();
  const synced: number[] = [];
  vi.spyOn(Object.getPrototypeOf(handle), 'sync').mockRejectedValue(new Error('Method not implemented.'));
  vi.spyOn(fs, 'fsync').mockImplementation((fd, done) => {
    synced.push(fstatSync(fd).ino);
    done(null);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  await (await DirectoryLock.acquire(join(root, 'a', 'data'))).release();
  expect(synced).toEqual([join(root, 'a'), root].map((path) => statSync(path).ino));
});
