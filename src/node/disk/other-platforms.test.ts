/** The branches for Windows and macOS, with the platform and its system calls injected. */
import fs, { chmodSync, constants, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { replaceOnce } from '../../../test/support/replace-once.ts';
import { DirectoryLock, DirectoryLockedError } from './directory-lock.ts';
import { exposedFiles } from './exposed-files.ts';
import { tryLockFile } from './file-lock.ts';
import { NodeDisk } from './node-disk.ts';
import { makePrivate } from './private-files.ts';
import { retryWhileHeld } from './retry-while-held.ts';
import { syncDirectory } from './sync-directory.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  return () => rmSync(directory, { recursive: true });
});

const failure = (code: string): Error => Object.assign(new Error(code), { code });

it('macOS locks two deep directories separately, and each only once', async () => {
  const acquire = (name: string) => DirectoryLock.acquire(join(directory, 'é'.repeat(50), name), 'darwin');
  const locks = [await acquire('1'), await acquire('2')];
  await expect(acquire('2')).rejects.toThrow(DirectoryLockedError);
  for (const lock of locks) await lock.release();
  await (await acquire('2')).release();
});

it.each([
  ['darwin', ['.lock', 'broker.lock']],
  ['win32', ['broker.lock']],
] as const)('%s locks a directory with %j', async (platform, files) => {
  const lock = await DirectoryLock.acquire(directory, platform);
  expect(readdirSync(directory)).toEqual(files);
  await lock.release();
});

it.each([
  ['win32', 0x1000_0000, 'EBUSY'],
  ['darwin', 0x20 | constants.O_NONBLOCK, 'EAGAIN'],
] as const)('%s locks a file as it opens it', (platform, flags, code) => {
  const open = vi.fn(() => {
    throw failure(code);
  });
  const path = join(directory, 'lock');
  expect(tryLockFile(path, { platform, open }).kind).toBe('held');
  expect(open).toHaveBeenCalledWith(path, constants.O_RDWR | constants.O_CREAT | flags, 0o600);
});

it('only Windows may be unable to fsync a directory, and an I/O error is never ignored', async () => {
  const unsupported = vi.fn().mockRejectedValue(failure('EPERM'));
  await syncDirectory(unsupported, 'win32');
  await expect(syncDirectory(unsupported, 'linux')).rejects.toThrow('EPERM');
  expect(unsupported.mock.calls).toEqual([[constants.O_RDWR], [constants.O_RDONLY]]);
  await expect(syncDirectory(() => Promise.reject(failure('EINVAL')), 'linux')).rejects.toThrow('Use a local disk');
  await expect(syncDirectory(() => Promise.reject(failure('EIO')), 'win32')).rejects.toThrow('EIO');
});

it('Windows neither changes nor reports file modes', async () => {
  chmodSync(directory, 0o777);
  expect(await makePrivate(directory, 'win32')).toEqual([]);
  expect(await exposedFiles([directory], 'win32')).toEqual([]);
  expect(await exposedFiles([directory], 'linux')).toHaveLength(1);
});

it('Windows opens, renames and removes a file that a virus scanner holds for a moment', async () => {
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value: 'win32' });
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: platform }));
  const failOnce = (name: 'open' | 'rename' | 'unlink', code: string): void =>
    replaceOnce(fs, name, (...args: ((error: Error) => void)[]) => setImmediate(args.at(-1)!, failure(code)));
  const disk = await NodeDisk.open(directory);
  failOnce('open', 'EBUSY');
  await (await disk.openFile('a', { create: true })).close();
  failOnce('rename', 'EPERM');
  await disk.rename('a', 'b');
  expect(readdirSync(directory)).toEqual(['b']);
  failOnce('unlink', 'EACCES');
  await disk.removeFile('b');
  expect(readdirSync(directory)).toEqual([]);
});

it.each([
  ['win32', 'EPERM', 12],
  ['win32', 'EIO', 1],
  ['linux', 'EPERM', 1],
] as const)('%s gives up on %s at attempt %i', async (platform, code, attempts) => {
  const operation = vi.fn().mockRejectedValue(failure(code));
  await expect(retryWhileHeld(operation, { platform, pause: async () => {} })).rejects.toThrow(code);
  expect(operation).toHaveBeenCalledTimes(attempts);
});
