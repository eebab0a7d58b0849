import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NodeDisk } from '../../node/disk/node-disk.ts';
import { replicaId } from '../../std/brands.ts';
import { remainsDestroyer } from './replica-remains.ts';

test('removals of one turn share a listing, and a later one gets its own', async () => {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-remains-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const id of [1, 2, 3, 4]) mkdirSync(join(root, 'topics', `orders-0.${id}`), { recursive: true });
  const disk = await NodeDisk.open(root);
  const list = vi.spyOn(disk, 'list');
  const destroy = remainsDestroyer(disk);

  await Promise.all([1, 3, 99].map((id) => destroy(replicaId(id))));
  expect(readdirSync(join(root, 'topics'))).toEqual(['orders-0.2', 'orders-0.4']);
  expect(list.mock.calls.filter(([directory]) => directory === 'topics')).toHaveLength(1);

  await destroy(replicaId(2));
  expect(readdirSync(join(root, 'topics'))).toEqual(['orders-0.4']);
});
