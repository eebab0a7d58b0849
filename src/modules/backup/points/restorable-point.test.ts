import { describe, expect, it } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { pointKey } from '../../bucket/backup-keys.ts';
import { encodePoint } from '../../bucket/point.ts';
import { type ChosenPoint, checkPoint, checkUnheldPoint, findPoint, type PointSelector } from './restorable-point.ts';

const STATE = Buffer.from('state');
const STATES = 'data/000000000001/pack-1-00';
const TOPIC_ID = Buffer.alloc(16, 1).toString('base64url');
const OWN = { ownClusterId: 'new' };

const find = (store: MapObjectStore, selector: PointSelector, hasTransactions = true): Promise<ChosenPoint> =>
  findPoint(store, '', selector, () => hasTransactions);

/** `gaps` says which points are partial. Points are an hour apart, and the last two a minute. */
async function backupOf(store: MapObjectStore, clusterId: string, gaps: readonly boolean[]): Promise<void> {
  const folder = new BackupFolder(store, '', clusterId);
  await store.create(folder.keyOf(STATES), [STATE, STATE]);
  for (const [at, isUneven] of gaps.entries()) {
    const number = at + 1;
    const startedMs = number === gaps.length ? (number - 1) * 3_600_000 + 60_000 : number * 3_600_000;
    const rows = [0, 1].map((partition) => ({
      topicId: TOPIC_ID,
      partition,
      index: 1,
      term: 1,
      logStartOffset: 0,
      logEndOffset: 0,
      completeUntilMs: 0,
      state: { key: STATES, position: partition * STATE.length, sizeBytes: STATE.length, checksum: crc32c(STATE) },
      extents: [],
    }));
    const gap = { topicId: TOPIC_ID, partition: 0, completeUntilMs: 0, reason: 'away' };
    const point = {
      number,
      clusterId,
      featureLevel: 4,
      startedMs,
      metadata: new Uint8Array(0),
      gaps: isUneven ? [gap] : [],
      objects: new Map([[STATES, 2 * STATE.length]]),
      rows,
    };
    await store.create(folder.keyOf(pointKey(number)), [encodePoint(point)]);
  }
}

describe('findPoint()', () => {
  it('chooses the newest recovery point before a time, and prefers a consistent one', async () => {
    const store = new MapObjectStore('s3://b');
    await expect(find(store, OWN)).rejects.toThrow('There is no backup at s3://b');
    await backupOf(store, 'old', [false, true, false, true]);
    // The new cluster uses the same location for its own backup.
    await backupOf(store, 'new', [false]);
    const numberOf = async (asOfMs?: number): Promise<number> => (await find(store, { ...OWN, asOfMs })).point.number;
    expect(await numberOf()).toBe(3);
    expect(await numberOf(2 * 3_600_000)).toBe(2);
    expect(await numberOf(2 * 3_600_000 - 1)).toBe(1);
    await expect(numberOf(1)).rejects.toThrow('The backup begins at 1970-01-01T01:00:00.000Z');
  });

  it('skips and reports a partial recovery point only if transactions are used, unless it is chosen by number', async () => {
    const store = new MapObjectStore('s3://b');
    await backupOf(store, 'old', [false, true]);
    expect(await find(store, OWN)).toMatchObject({ point: { number: 1 }, passedOver: { number: 2 } });
    for (const found of [await find(store, OWN, false), await find(store, { ...OWN, point: 2 })]) {
      expect([found.point.number, found.passedOver]).toEqual([2, undefined]);
    }
    await expect(find(store, { ...OWN, point: 7 })).rejects.toThrow('has no recovery point 7 (--point). Nearest: 2');
  });

  it('requires a cluster id if there are several backups', async () => {
    const store = new MapObjectStore('s3://b');
    for (const id of ['one', 'two']) await backupOf(store, id, [false]);
    await expect(find(store, OWN)).rejects.toThrow('one, two. Choose one with --cluster');
    await expect(find(store, { ...OWN, clusterId: 'three' })).rejects.toThrow('one, two');
    expect((await find(store, { ...OWN, clusterId: 'two' })).point.clusterId).toBe('two');
  });
});

describe('checkPoint()', () => {
  it('visits every state, and reports corrupt, truncated and missing objects', async () => {
    const store = new MapObjectStore('s3://b');
    await backupOf(store, 'old', [false]);
    const found = await find(store, OWN);
    const seen: string[] = [];
    await checkPoint(found, ({ partition }, state) => void seen.push(`${partition} ${Buffer.from(state)}`));
    expect(seen).toEqual(['0 state', '1 state']);
    const check = (): Promise<void> => checkPoint(found, () => undefined);
    await store.put(`old/${STATES}`, [STATE, Buffer.from('stats')]);
    await expect(check()).rejects.toThrow(/is corrupt between bytes 0 and 10.*--as-of 1970-01-01/);
    await store.put(`old/${STATES}`, [STATE]);
    await expect(check()).rejects.toThrow('has 5 bytes instead of 10');
    await store.remove([`old/${STATES}`]);
    await expect(check()).rejects.toThrow('is missing');
  });

  it('reports an object as missing if it vanishes after its size was checked', async () => {
    const store = new MapObjectStore('s3://b');
    await backupOf(store, 'old', [false]);
    const found = await find(store, OWN);
    const read = store.read.bind(store);
    store.read = async (key, range) => {
      await store.remove([`old/${STATES}`]);
      return read(key, range);
    };
    await expect(checkPoint(found, () => undefined)).rejects.toThrow(`${STATES} is missing`);
  });
});

describe('checkUnheldPoint()', () => {
  it('does not report the objects of a point that has expired as damage', async () => {
    const store = new MapObjectStore('s3://b');
    await backupOf(store, 'old', [false]);
    const found = await find(store, OWN);
    const check = (): Promise<void> => checkUnheldPoint(found, () => undefined);
    await store.remove([`old/${STATES}`]);
    await expect(check()).rejects.toThrow('is missing');
    await store.remove([`old/${pointKey(1)}`]);
    await expect(check()).rejects.toThrow('Recovery point 1 has just expired: try again');
  });
});
