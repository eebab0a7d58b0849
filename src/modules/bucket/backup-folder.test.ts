import { describe, expect, it } from 'vitest';
import { MapObjectStore } from '../../../test/fakes/map-object-store.ts';
import { crc32c } from '../../std/crc32c.ts';
import { BackupDamageError, BackupFolder, clustersIn } from './backup-folder.ts';
import { dataFolder, dataNumberOf, isPack, logKey, packKey, pointKey, pointNumberOf } from './backup-keys.ts';

const NONCE = Uint8Array.of(1, 0xab);

describe('backup keys', () => {
  it('can be parsed, and sort by recovery point number', () => {
    expect(pointKey(4711)).toBe('points/000000004711');
    expect(pointNumberOf(pointKey(4711))).toBe(4711);
    expect(packKey(4711, 2, NONCE)).toBe('data/000000004711/pack-2-01ab');
    const log = logKey(12, { topicId: 'Qm9-_xx', partition: 3 }, NONCE);
    expect(log).toBe('data/000000000012/log-Qm9-_xx-3-01ab');
    expect([isPack(packKey(1, 1, NONCE)), isPack(log)]).toEqual([true, false]);
    expect([packKey(4711, 2, NONCE), log, pointKey(1), 'holds/x'].map(dataNumberOf)).toEqual([
      4711,
      12,
      undefined,
      undefined,
    ]);
    expect(dataFolder(12) < log && log < dataFolder(13)).toBe(true);
  });
});

describe('BackupFolder', () => {
  it('lists its own recovery points, and rejects corrupt data', async () => {
    const store = new MapObjectStore('s3://b');
    const folder = new BackupFolder(store, 'prod/', 'one');
    for (const key of ['prod/one/points/000000000000', 'prod/one/points/000000000128', 'prod/one/points/tmp']) {
      await store.create(key, [Buffer.from('x')]);
    }
    await store.create('prod/one-more/points/000000000007', []);
    expect(await folder.pointNumbers()).toEqual([0, 128]);
    expect(await folder.readPoint(5)).toBeUndefined();
    await expect(folder.readPoint(128)).rejects.toThrow('s3://b/prod/one/points/000000000128 cannot be read');

    await store.create('prod/one/data/000000000001/pack-1-00', [Buffer.from('0123456789')]);
    const place = {
      key: 'data/000000000001/pack-1-00',
      position: 2,
      sizeBytes: 3,
      checksum: crc32c(Buffer.from('234')),
    };
    expect(Buffer.from(await folder.readPlace(place)).toString()).toBe('234');
    for (const wrong of [{ position: 3 }, { position: 9 }, { key: 'data/none' }]) {
      await expect(folder.readPlace({ ...place, ...wrong })).rejects.toThrow(BackupDamageError);
    }
  });

  it('finds the clusters at an address and ignores other objects', async () => {
    const store = new MapObjectStore('s3://b');
    const keys = [
      'a/file',
      'file',
      'one/points/000000000000',
      'one/data/x',
      'one-b/points/000000000001',
      'two/holds/x',
    ];
    for (const key of keys) for (const prefix of ['', 'prod/']) await store.create(prefix + key, []);
    expect(await clustersIn(store, 'prod/')).toEqual(['one', 'one-b']);
    expect(await clustersIn(store, '')).toEqual(['one', 'one-b']);
    expect(await clustersIn(store, 'none/')).toEqual([]);
  });
});
