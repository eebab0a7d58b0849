import { expect, it } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { deletedKey } from '../../bucket/backup-keys.ts';
import { lastNotes } from './deleted-topics.ts';

it('lists each incarnation of a deleted topic once, even if two backup leaders recorded it', async () => {
  const folder = new BackupFolder(new MapObjectStore('s3://b'), '', 'one');
  const keys = [
    deletedKey('a', 3, 'first'),
    deletedKey('a', 4, 'first'),
    deletedKey('a', 4, 'second'),
    deletedKey('a-b', 2, 'third'),
  ];
  for (const key of keys) await folder.store.put(folder.keyOf(key), []);
  const found: string[] = [];
  for await (const { key } of lastNotes(folder)) found.push(key);
  expect(found).toEqual([keys[3], keys[1], keys[2]]);
});
