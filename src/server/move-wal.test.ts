import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { SimulatedDisk } from '../../test/simulation/simulated-disk.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { SeededRandom } from '../std/seeded-random.ts';
import { moveWal } from './move-wal.ts';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'flotilla-move-'));
});

afterEach(() => rmSync(root, { recursive: true }));

async function move(files: Readonly<Record<string, string>>, wal = 'volume'): Promise<number> {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  return moveWal({
    data: await NodeDisk.open(join(root, 'data')),
    wal: await NodeDisk.open(join(root, wal)),
    beforeCopy: async () => undefined,
    commit: async () => writeFileSync(join(root, wal, 'wal.properties'), ''),
  });
}

const names = (folder: string): string[] => readdirSync(join(root, folder)).sort();

test('finishes an mv that was interrupted while it deleted, and leaves foreign files', async () => {
  await move({ 'volume/1.wal': 'a', 'volume/2.wal': 'b', 'data/wal/2.wal': 'b', 'data/wal/lost+found/x': '' });
  expect([names('volume'), names('data/wal')]).toEqual([['1.wal', '2.wal', 'wal.properties'], ['lost+found']]);
});

test.each([
  ['an older copy', { 'volume/1.wal': 'old' }, 'volume'],
  ['a leftover', { 'volume/2.wal': 'b', 'volume/wal.properties': '' }, 'data/wal'],
])('refuses to choose between a WAL and %s, until one is gone', async (_, files, removed) => {
  await expect(move({ 'data/wal/1.wal': 'new', ...files })).rejects.toMatchObject({ lastResort: 'choose-wal' });
  expect(names('data/wal')).toEqual(['1.wal']);
  rmSync(join(root, removed), { recursive: true });
  await move({});
  expect(names('volume')).toHaveLength(2);
});

test('resumes after a power loss, although a killed broker had not synced its last write', async () => {
  const time = new SimulatedTime();
  const [data, wal] = [new SimulatedDisk(time), new SimulatedDisk(time).mount()];
  const disk = data.mount();
  const moveUntil = (commit: () => Promise<void>) =>
    time.settle(moveWal({ data: data.mount(), wal, beforeCopy: async () => undefined, commit }));
  await time.settle(disk.makeDirectory('wal'));
  const file = await time.settle(disk.openFile('wal/1.wal', { create: true }));
  await time.settle(file.write(0, [Buffer.from('old')]));
  await time.settle(Promise.all([file.sync(), disk.syncDirectory('wal'), disk.syncDirectory('.')]));
  await time.settle(file.write(0, [Buffer.from('new')]));
  data.kill(new SeededRandom(1));
  await expect(moveUntil(() => Promise.reject(new Error('The power is lost')))).rejects.toThrow('power');
  data.crashChoosing(() => false);
  expect(await moveUntil(async () => void (await wal.openFile('wal.properties', { create: true })))).toBe(1);
});

test('deletes no segment if both directories are one', async () => {
  await expect(move({ 'data/wal/1.wal': 'a' }, 'data/wal')).rejects.toThrow('another path to the folder wal');
  expect(names('data/wal')).toEqual(['1.wal']);
});
