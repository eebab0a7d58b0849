import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { expandPoint } from '../../../../test/support/expand-point.ts';
import { pointNaming } from '../../../../test/support/point-naming.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { logKey } from '../../bucket/backup-keys.ts';
import { decodeList, encodeList } from '../../bucket/extent-list.ts';
import { decodePoint, encodePoint, objectsOf, type PointRow, sizeOfRecords } from '../../bucket/point.ts';
import { EXTENT_RULES } from './extent-rules.ts';
import { RowLists } from './row-lists.ts';
import { verifyContent, verifyNames } from './verify-point.ts';

const PARTITION = { topicId: Buffer.alloc(16, 1).toString('base64url'), partition: 0 };
const CONTENT = Buffer.from('records');
const SMALL_RULES = { ...EXTENT_RULES, fullBytes: 1, listRows: 4, listEdge: 2 };

function extentAt(base: number, sizeBytes = CONTENT.length) {
  const place = { key: logKey(base + 1, PARTITION, CONTENT), position: 0, sizeBytes, checksum: crc32c(CONTENT) };
  return { ...place, base, next: base + 1, level: 0, objectBytes: sizeBytes };
}

function backupWith(rules: typeof EXTENT_RULES, sizeBytes?: number) {
  const store = new MapObjectStore('s3://b');
  const folder = new BackupFolder(store, '', 'one');
  const environment = { random: new SeededRandom(1) };
  const empty = {
    ...PARTITION,
    index: 1,
    term: 1,
    logStartOffset: 0,
    logEndOffset: 0,
    state: extentAt(-1),
    extents: [],
  };
  let point = { ...pointNaming(0, []), rows: [empty] as readonly PointRow[] };
  async function round(added: number, deleted = 0) {
    const last = point.rows[0]!;
    const logEndOffset = last.logEndOffset + added;
    const logStartOffset = Math.min(last.logStartOffset + deleted, logEndOffset);
    const uploaded = Array.from({ length: added }, (_, at) => extentAt(last.logEndOffset + at, sizeBytes));
    const extents = [...last.extents, ...uploaded].filter(({ next }) => next > logStartOffset);
    const { objects } = point;
    const lists = new RowLists({ folder, environment, rules, number: 1, damaged: new Set(), objects });
    const rows = await lists.shorten([{ ...last, logStartOffset, logEndOffset, extents }]);
    point = decodePoint(encodePoint({ ...point, rows, objects: objectsOf(rows, objects) }));
    return point;
  }
  return { folder, round, contentOf: (key: string) => store.objects.get(folder.keyOf(key))?.content };
}

it('a row refers to exactly the extents of its log, however the log grows and shrinks', async () => {
  const steps = fc.array(fc.tuple(fc.nat(30), fc.nat(12)), { maxLength: 12 });
  const property = fc.property(steps, async (rounds) => {
    const { round, contentOf } = backupWith(SMALL_RULES);
    for (const [added, deleted] of rounds) {
      const point = await round(added, deleted);
      const { extents, logStartOffset, logEndOffset } = expandPoint(point, contentOf).rows[0]!;
      const expected = Array.from(
        { length: logEndOffset - logStartOffset },
        (_, at) => extentAt(logStartOffset + at).key,
      );
      expect(extents.map(({ key }) => key)).toEqual(expected);
      expect(sizeOfRecords(point.rows[0]!)).toBe(expected.length * CONTENT.length);
    }
  });
  await fc.assert(property, { numRuns: 50 });
});

it('a long row moves into lists in steps, and stays short while it rolls', async () => {
  const { round } = backupWith({ ...EXTENT_RULES, listsPerRound: 25 }, EXTENT_RULES.objectBytes);
  expect((await round(10_000)).objects.size).toBeGreaterThan(3_000);
  for (let left = 200; left > 0; left--) expect((await round(3, 3)).objects.size).toBeLessThan(30);
});

it('verification names an object within lists, and a list that has lost one copy or both', async () => {
  const { folder, round } = backupWith(SMALL_RULES);
  const point = await round(30);
  for (let base = -1; base < 30; base++)
    if (base !== 10) await folder.store.put(folder.keyOf(extentAt(base).key), [CONTENT]);
  const missing = {
    key: extentAt(10).key,
    from: 10,
    to: 11,
    lists: [{ list: { height: 2 } }, { list: { height: 1 } }],
  };
  expect(await verifyNames(folder, point)).toMatchObject([missing]);

  const parts = [];
  do parts.push(await verifyContent(folder, point, parts.length, () => false));
  while (parts.at(-1)!.next === parts.length);
  expect(parts.flatMap(({ flaws }) => flaws)).toMatchObject([missing]);
  expect(parts.filter(({ bytes }) => bytes === CONTENT.length)).toHaveLength(30);

  const { key } = point.rows[0]!.extents[1]!;
  await folder.store.remove([folder.keyOf(key)]);
  const problem = `The list ${folder.addressOf(key)} is missing`;
  expect(await verifyNames(folder, point)).toMatchObject([{ problem, hasCopy: true }, missing]);
  await folder.store.put(folder.keyOf(`${key}.copy`), [CONTENT]);
  const [lost] = await verifyNames(folder, point);
  expect([lost?.from, lost?.to, lost?.hasCopy]).toEqual([1, 5, undefined]);
});

it('a list is rejected if it is another one, is cut short or has a flipped bit', () => {
  const extents = [extentAt(5), extentAt(6)];
  const { bytes, checksum } = encodeList(extents, [CONTENT]);
  expect(decodeList(bytes, checksum)?.extents).toEqual(extents);
  expect(decodeList(encodeList([extentAt(5)]).bytes, checksum)).toBeUndefined();
  for (const [at, byte] of bytes.entries()) {
    expect(
      decodeList(bytes.with(at, byte ^ 1), checksum) ?? decodeList(bytes.subarray(0, at), checksum),
    ).toBeUndefined();
  }
});
