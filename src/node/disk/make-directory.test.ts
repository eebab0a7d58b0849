import { fstatSync, statSync } from 'node:fs';
import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DirectoryLock } from './directory-lock.ts';

test('the parents of a new data directory are synced', async () => {
  const root = await mkdtemp(join(tmpdir(), 'make-directory-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const handle = await open(join(root, 'file'), 'w');
  await handle.close();
  const synced: number[] = [];
  const spy = vi.spyOn(Object.getPrototypeOf(handle), 'sync').mockImplementation(async function (this: unknown) {
    synced.push(fstatSync((this as FileHandle).fd).ino);
  });
  onTestFinished(() => spy.mockRestore());
  await (await DirectoryLock.acquire(join(root, 'a', 'data'))).release();
  expect(synced).toEqual([join(root, 'a'), root].map((path) => statSync(path).ino));
});
