import { expect, it } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { contentNaming } from '../../../../test/support/point-naming.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { pointKey } from '../../bucket/backup-keys.ts';
import { sweepBackup } from './sweep-backup.ts';

const RULES = { retentionMs: 100, recentPoints: 1, recentMs: 100, step: 1 };
const OLD = 'data/000000000001/log-old';
const JOINED = 'data/000000000001/log-joined';
const LATE = 'data/000000000002/log-late';
const FOLLOWED = 'data/000000000002/log-followed';
const UNNAMED = 'data/000000000002/pack-unnamed';

it('keeps the objects of the newest recovery point, even if an earlier point was written late without them', async () => {
  let nowMs = 0;
  const store = new MapObjectStore('s3://b', () => nowMs);
  const folder = new BackupFolder(store, '', 'one');
  for (const key of [OLD, JOINED, LATE, FOLLOWED, UNNAMED]) await store.put(folder.keyOf(key), [Buffer.alloc(1)]);
  const write = (number: number, keys: readonly string[]) =>
    store.put(folder.keyOf(pointKey(number)), [contentNaming(number, keys)]);
  await write(1, [OLD, JOINED]);
  nowMs = 150;
  await write(3, [JOINED, FOLLOWED]);
  await write(2, [LATE]);
  expect(await sweepBackup(folder, RULES)).toMatchObject({ points: 1, objects: 2 });
  const left = [...store.objects.keys()].filter((key) => key.includes('/data/')).sort();
  expect(left).toEqual([JOINED, FOLLOWED, LATE].map((key) => folder.keyOf(key)));
});
