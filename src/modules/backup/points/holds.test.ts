import { describe, expect, it } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { dataNumberOf, pointKey } from '../../bucket/backup-keys.ts';
import { encodePoint, type Point } from '../../bucket/point.ts';
import { deletedTopicNotes, noteDeletedTopics } from './deleted-topics.ts';
import { holdPoint, readHeldPoint, releasePoint } from './holds.ts';
import { sweepBackup } from './sweep-backup.ts';

const TOPIC = Buffer.alloc(16, 1).toString('base64url');
const RULES = { retentionMs: 5, recentPoints: 1, recentMs: 0, step: 1_000 };
const environment = { timers: { after: () => ({ cancel() {} }), soon() {} }, random: new SeededRandom(1) };

/** Point N shares no data with other points, and is created at N ms. */
async function backupOf(points: number): Promise<{ store: MapObjectStore; folder: BackupFolder; all: Point[] }> {
  let nowMs = 0;
  const store = new MapObjectStore('s3://b', () => nowMs);
  const folder = new BackupFolder(store, '', 'cluster');
  const all: Point[] = [];
  for (nowMs = 1; nowMs <= points; nowMs++) all.push(await addPoint(folder, nowMs));
  return { store, folder, all };
}

async function addPoint(folder: BackupFolder, number: number): Promise<Point> {
  const key = `data/${`${number}`.padStart(12, '0')}/pack-1-00`;
  const state = { key, position: 0, sizeBytes: 1, checksum: 0 };
  const row = {
    topicId: TOPIC,
    partition: 0,
    index: 1,
    term: 1,
    logStartOffset: 0,
    logEndOffset: 0,
    state,
    extents: [],
  };
  const point = {
    number,
    clusterId: 'cluster',
    featureLevel: 5,
    startedMs: number,
    metadata: new Uint8Array(0),
    gaps: [],
    objects: new Map([[key, 1]]),
    rows: [row],
  };
  await folder.store.create(folder.keyOf(key), [Buffer.alloc(1)]);
  await folder.store.create(folder.keyOf(pointKey(number)), [encodePoint(point)]);
  return point;
}

describe('a held recovery point', () => {
  it('keeps its data after it expires, until the hold is released', async () => {
    const { store, folder, all } = await backupOf(3);
    await holdPoint(folder, environment, 'restore-a', all[0]!);
    await sweepBackup(folder, RULES);
    expect(await folder.pointNumbers()).toEqual([3]);
    const data = () => [...store.objects.keys()].flatMap((key) => dataNumberOf(key.slice('cluster/'.length)) ?? []);
    expect(data()).toEqual([1, 3]);
    expect((await readHeldPoint(folder, 'restore-a'))?.number).toBe(1);

    await releasePoint(folder, 'restore-a');
    await addPoint(folder, 4);
    await sweepBackup(folder, RULES);
    expect(data()).toEqual([4]);
  });

  it('is rejected if it has already expired', async () => {
    const { store, folder, all } = await backupOf(3);
    await sweepBackup(folder, RULES);
    await expect(holdPoint(folder, environment, 'restore-a', all[0]!)).rejects.toThrow('has just expired');
    expect([...store.objects.keys()].filter((key) => key.includes('/holds/'))).toEqual([]);
  });
});

describe('the last recovery point of a deleted topic', () => {
  it('is kept for the whole retention time', async () => {
    const { folder, all } = await backupOf(3);
    await noteDeletedTopics(folder, environment, all[0]!, new Map([[TOPIC, 'orders']]));
    await sweepBackup(folder, RULES);
    expect(await folder.pointNumbers()).toEqual([1, 3]);
    await sweepBackup(folder, { ...RULES, retentionMs: -2 });
    expect(await folder.pointNumbers()).toEqual([3]);
    for await (const note of deletedTopicNotes(folder)) expect(note).toBeUndefined();
  });
});
