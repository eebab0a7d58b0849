import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeDisk } from '../node/disk/node-disk.ts';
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

test('deletes no segment if both directories are one', async () => {
  await expect(move({ 'data/wal/1.wal': 'a' }, 'data/wal')).rejects.toThrow('another path to the folder wal');
  expect(names('data/wal')).toEqual(['1.wal']);
});
