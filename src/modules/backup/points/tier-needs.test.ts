import { expect, it } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { contentNaming, pointNaming } from '../../../../test/support/point-naming.ts';
import { firstTermOf } from '../../../std/term-era.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { HOLDS, pointKey } from '../../bucket/backup-keys.ts';
import { encodePoint } from '../../bucket/point.ts';
import { TierNeeds } from './tier-needs.ts';

const TOPIC = Buffer.alloc(16, 1).toString('base64url');
const PARTITION = { topicId: TOPIC, partition: 0, term: 1 };
const STATE = 'data/000000000001/pack-1-00';

/** An object that was dropped at this Raft index. */
const dropped = (index: number) => ({ key: `tier/${TOPIC}/0/${index}`, base: index, index, term: 1 });

/** A recovery point with the partition at `index`. */
function pointAt(number: number, index: number, named: readonly number[], term = 1): Uint8Array {
  const state = { key: STATE, position: 0, sizeBytes: 1, checksum: 0 };
  const row = { ...PARTITION, index, term, logStartOffset: 0, logEndOffset: 0, state, extents: [] };
  return encodePoint({ ...pointNaming(number, [STATE, ...named.map((each) => dropped(each).key)]), rows: [row] });
}

it('a hold keeps only the objects that it refers to', async () => {
  const folder = new BackupFolder(new MapObjectStore('s3://b'), '', 'one');
  const put = (key: string, content: Uint8Array) => folder.store.put(folder.keyOf(key), [content]);
  await put(pointKey(1), pointAt(1, 10, [11, 50]));
  await put(pointKey(7), pointAt(7, 40, [50]));
  await put(`${HOLDS}restore`, contentNaming(3, [dropped(20).key]));
  const needs = new TierNeeds(folder);
  const among = async (...indexes: number[]): Promise<number[]> => {
    const unneeded = await (await needs.look()).unneeded(PARTITION, indexes.map(dropped));
    return unneeded.map(({ index }) => index);
  };
  // A later point may refer to any object that was dropped after the oldest point.
  expect(await among(9, 11, 20, 30, 50)).toEqual([9]);
  // Once held by number, the oldest point keeps only its own objects.
  await put(`${HOLDS}audit`, Buffer.from('1\n'));
  expect(await among(9, 11, 20, 30, 50)).toEqual([9, 30]);
  await folder.store.remove([
    folder.keyOf(`${HOLDS}audit`),
    folder.keyOf(`${HOLDS}restore`),
    folder.keyOf(pointKey(1)),
  ]);
  expect(await among(9, 11, 20, 30, 50)).toEqual([9, 11, 20, 30]);
});

it('releases objects of a partition that the oldest point lacks after two more recovery points', async () => {
  const folder = new BackupFolder(new MapObjectStore('s3://b'), '', 'one');
  const putPoint = (number: number, named: readonly number[]) => {
    const content = encodePoint(pointNaming(number, [STATE, ...named.map((each) => dropped(each).key)]));
    return folder.store.put(folder.keyOf(pointKey(number)), [content]);
  };
  const needs = new TierNeeds(folder);
  const isNeeded = async (): Promise<[partition: boolean, topic: boolean]> => {
    const now = await needs.look();
    return [(await now.unneeded(PARTITION, [dropped(5)])).length === 0, await now.isTopicNeeded(TOPIC)];
  };
  await putPoint(1, []);
  expect(await isNeeded()).toEqual([true, true]);
  await putPoint(2, [7]);
  expect(await isNeeded()).toEqual([true, true]);
  await putPoint(3, []);
  // The second point refers to an object of the topic.
  expect(await isNeeded()).toEqual([true, true]);
  await folder.store.remove([folder.keyOf(pointKey(2))]);
  await putPoint(4, []);
  expect(await isNeeded()).toEqual([false, false]);
});

it('does not compare indexes from before a recovery with those after it', async () => {
  const folder = new BackupFolder(new MapObjectStore('s3://b'), '', 'one');
  const recovered = { ...PARTITION, term: firstTermOf(1) };
  await folder.store.put(folder.keyOf(pointKey(1)), [pointAt(1, 5_000, [])]);
  await folder.store.put(folder.keyOf(pointKey(2)), [pointAt(2, 10, [20], recovered.term)]);
  const unneeded = async () => (await new TierNeeds(folder).look()).unneeded(recovered, [0, 20].map(dropped));
  expect(await unneeded()).toEqual([]);
  await folder.store.remove([folder.keyOf(pointKey(1))]);
  expect(await unneeded()).toEqual([dropped(0)]);
});

it('keeps an object unknown to its partition until the oldest point has a later term', async () => {
  const folder = new BackupFolder(new MapObjectStore('s3://b'), '', 'one');
  await folder.store.put(folder.keyOf(pointKey(1)), [pointAt(1, 5_000, [])]);
  await folder.store.put(folder.keyOf(pointKey(2)), [pointAt(2, 6_000, [], 2)]);
  const unneeded = async () => (await new TierNeeds(folder).look()).unneeded({ ...PARTITION, term: 2 }, [dropped(0)]);
  expect(await unneeded()).toEqual([]);
  await folder.store.remove([folder.keyOf(pointKey(1))]);
  expect(await unneeded()).toEqual([dropped(0)]);
});

it('fails if the oldest point expires during the check, because a restore may hold it', async () => {
  const folder = new BackupFolder(new MapObjectStore('s3://b'), '', 'one');
  await folder.store.put(folder.keyOf(pointKey(2)), [pointAt(2, 30, [])]);
  folder.pointNumbers = async () => [1, 2];
  await expect(new TierNeeds(folder).look()).rejects.toThrow('Recovery point 1 has expired');
});
