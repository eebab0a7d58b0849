import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeDisk } from '../../node/disk/node-disk.ts';
import { nodeRandom } from '../../node/node-random.ts';
import { Store } from '../../raft/identity/store.ts';
import { WalOwnerFile } from '../../raft/identity/wal-directory.ts';
import { brokerId } from '../../std/brands.ts';
import { BrokerDirectories } from './broker-directories.ts';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'flotilla-directories-'));
});

afterEach(() => rmSync(root, { recursive: true }));

function directories(data: string, wal: string, id = 1): BrokerDirectories {
  return new BrokerDirectories({ 'node.id': id, 'log.dirs': join(root, data), 'wal.dir': join(root, wal) });
}

test.each([
  ['data', 'data/', 'is the same directory as'],
  ['data', 'data/other', 'is inside'],
  ['data', 'link/other', 'is inside'],
  ['wal/data', 'wal', 'contains'],
])('refuses log.dirs=%s with wal.dir=%s', (data, wal, overlap) => {
  mkdirSync(join(root, 'data'));
  symlinkSync(join(root, 'data'), join(root, 'link'));
  expect(() => directories(data, wal)).toThrow(new RegExp(`wal.dir=.* It ${overlap} log.dirs`));
});

test('knows the usual folder of the WAL, also by a link', () => {
  expect(directories('data', 'data/wal').wal?.isInDataDirectory).toBe(true);
  expect(directories('data', 'data-wal').wal?.isInDataDirectory).toBe(false);
  for (const name of ['data', 'volume']) mkdirSync(join(root, name));
  symlinkSync(join(root, 'volume'), join(root, 'data/wal'));
  expect(directories('data', 'volume').wal?.isInDataDirectory).toBe(true);
});

test('refuses a foreign folder, and touches neither directory', async () => {
  mkdirSync(join(root, 'project'));
  writeFileSync(join(root, 'project/notes.txt'), '');
  await expect(directories('data', 'project').lock()).rejects.toThrow('(wal.dir) holds notes.txt');
  expect([existsSync(join(root, 'data')), readdirSync(join(root, 'project'))]).toEqual([false, ['notes.txt']]);
});

test('takes an empty volume, and keeps a second broker out whether the first runs or not', async () => {
  mkdirSync(join(root, 'wal/lost+found'), { recursive: true });
  const locks = await directories('first', 'wal').lock();
  await expect(directories('second', 'wal', 2).lock()).rejects.toThrow('(wal.dir) is in use by another process');
  const store = await Store.open(await NodeDisk.open(join(root, 'first')), nodeRandom, brokerId(1));
  await new WalOwnerFile(await NodeDisk.open(join(root, 'wal')), store).record(0);
  for (const lock of locks) await lock.release();
  await expect(directories('second', 'wal', 2).lock()).rejects.toThrow('holds the WAL of broker 1');
  await expect(directories('wal', 'first').check()).rejects.toThrow('swap them back');
  await expect(directories('first', 'wal').check()).resolves.toBeUndefined();
});
