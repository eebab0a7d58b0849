/** Contract tests for every {@link ObjectStore}. They keep the simulated bucket faithful to real ones. */
import { expect, it } from 'vitest';
import type { ObjectStore } from '../../src/std/object-store.ts';

export interface StoreUnderTest {
  /** Empty. */
  readonly store: ObjectStore;
  /** Waits for a call to finish. In the simulator this advances virtual time. */
  settle<T>(promise: Promise<T>): Promise<T>;
  /** Creates empty objects faster than the store's API can. */
  fill?(keys: readonly string[]): Promise<void>;
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (content: Uint8Array | undefined): string | undefined =>
  content === undefined ? undefined : new TextDecoder().decode(content);

export function itKeepsTheObjectStoreContract(make: () => Promise<StoreUnderTest>): void {
  it('creates an object once, replaces it, and removes it', async () => {
    const { store, settle } = await make();
    const key = 'events/data/1.parquet';
    expect(await settle(store.read(key))).toBeUndefined();
    expect(await settle(store.sizeOf(key))).toBeUndefined();
    expect(await settle(store.create(key, [bytes('one'), bytes(''), bytes(' two')]))).toBe('created');
    expect(await settle(store.create(key, [bytes('three')]))).toBe('exists');
    expect(text(await settle(store.read(key)))).toBe('one two');
    expect(await settle(store.sizeOf(key))).toBe(7);
    await settle(store.put(key, [bytes('four')]));
    expect(text(await settle(store.read(key)))).toBe('four');
    await settle(store.put('events/hint', [bytes('5')]));
    await settle(store.remove([key, 'events/data/none', 'none/at/all', 'events/hint']));
    expect(await settle(store.read(key))).toBeUndefined();
    expect(await settle(store.list(''))).toEqual({ objects: [], isLast: true });
    expect(await settle(store.create(key, [bytes('six')]))).toBe('created');
  });

  it('lets one of 20 concurrent creators win', async () => {
    const { store, settle } = await make();
    const creators = Array.from({ length: 20 }, (_, i) => store.create('events/v1.json', [bytes(`creator ${i}`)]));
    const results = await settle(Promise.all(creators));
    expect(results.filter((result) => result === 'created')).toHaveLength(1);
    expect(text(await settle(store.read('events/v1.json')))).toBe(`creator ${results.indexOf('created')}`);
  });

  it('reads ranges, also from the end and beyond it', async () => {
    const { store, settle } = await make();
    await settle(store.create('digits', [bytes('0123456789')]));
    const cases = [
      [{ from: 0 }, '0123456789'],
      [{ from: 3 }, '3456789'],
      [{ from: 3, to: 5 }, '34'],
      [{ from: 8, to: 100 }, '89'],
      [{ from: 5, to: 5 }, ''],
      [{ from: 10 }, ''],
      [{ from: 50, to: 60 }, ''],
      [{ from: -1 }, '9'],
      [{ from: -4 }, '6789'],
      [{ from: -100 }, '0123456789'],
    ] as const;
    for (const [range, expected] of cases) {
      for (const memory of [undefined, new Uint8Array(4)]) {
        expect(text(await settle(store.read('digits', range, memory))), JSON.stringify(range)).toBe(expected);
        expect(await settle(store.read('absent', range, memory)), JSON.stringify(range)).toBeUndefined();
      }
    }
  });

  it('keeps empty objects', async () => {
    const { store, settle } = await make();
    expect(await settle(store.create('empty', []))).toBe('created');
    await settle(store.put('empty too', [bytes('')]));
    for (const key of ['empty', 'empty too']) {
      expect(await settle(store.sizeOf(key))).toBe(0);
      for (const range of [undefined, { from: 0 }, { from: 0, to: 10 }, { from: -10 }]) {
        expect(await settle(store.read(key, range)), JSON.stringify(range)).toEqual(new Uint8Array(0));
      }
    }
  });

  it('keeps 20 MB whole', async () => {
    const { store, settle } = await make();
    const pieces = [7_000_001, 1, 12_999_998].map((length, i) => Buffer.alloc(length, `piece ${i} of it, `));
    expect(await settle(store.create('large', pieces))).toBe('created');
    const content = await settle(store.read('large'));
    expect(Buffer.compare(content!, Buffer.concat(pieces))).toBe(0);
    expect(text(await settle(store.read('large', { from: 7_000_000, to: 7_000_010 })))).toBe(
      Buffer.concat(pieces).toString('utf8', 7_000_000, 7_000_010),
    );
  });

  it('accepts keys with any characters, and lists them in byte order', async () => {
    const { store, settle } = await make();
    const keys = [
      'a b+c.txt',
      'a/day=2026-01-01/%41%2F.parquet',
      'a/day=2026-01-01/b&c<d>"e\'.txt',
      'a0',
      'b-1/x',
      'b/x',
      'b/x-y',
      'b/ü',
      'c/!$()*,:;?@[]^_`{|}~#',
      'ü',
      '\uff5e',
      '\u{1f600}',
    ];
    for (const key of [...keys].reverse()) expect(await settle(store.create(key, [bytes(key)]))).toBe('created');
    for (const key of keys) expect(text(await settle(store.read(key)))).toBe(key);
    const keysOf = async (prefix: string, after?: string): Promise<string[]> => {
      const { objects, isLast } = await settle(store.list(prefix, after));
      expect(isLast).toBe(true);
      return objects.map(({ key }) => key);
    };
    expect(await keysOf('')).toEqual(keys);
    for (const key of keys) expect(await keysOf('', key), key).toEqual(keys.slice(keys.indexOf(key) + 1));
    expect(await keysOf('a')).toEqual(keys.slice(0, 4));
    expect(await keysOf('a/day=')).toEqual(keys.slice(1, 3));
    expect(await keysOf('b/', 'b/x')).toEqual(['b/x-y', 'b/ü']);
    expect(await keysOf('b', 'a')).toEqual(keys.slice(4, 8));
    expect(await keysOf('b', 'b/wait')).toEqual(keys.slice(5, 8));
    expect(await keysOf('none/')).toEqual([]);
    const [object] = (await settle(store.list('ü'))).objects;
    expect(object).toEqual({ key: 'ü', sizeBytes: 2, modifiedMs: expect.any(Number) });
    await settle(store.remove(keys));
    expect(await keysOf('')).toEqual([]);
  });

  it('lists in pages of 1,000', async () => {
    const { store, settle, fill } = await make();
    const keys = Array.from({ length: 1001 }, (_, i) => `many/${i % 2}/${String(i).padStart(4, '0')}`).sort();
    if (fill !== undefined) await fill(keys);
    else await settle(Promise.all(keys.map((key) => store.put(key, []))));
    const first = await settle(store.list('many/'));
    expect(first.isLast).toBe(false);
    expect(first.objects.map(({ key }) => key)).toEqual(keys.slice(0, 1000));
    const second = await settle(store.list('many/', keys[999]));
    expect(second.isLast).toBe(true);
    expect(second.objects.map(({ key }) => key)).toEqual(keys.slice(1000));
    expect((await settle(store.list('many/', keys[0]))).isLast).toBe(true);
  });

  it('rejects keys that are not portable between stores', async () => {
    const { store, settle } = await make();
    for (const key of ['', '/a', 'a/', 'a//b', '../a', 'a/../../b', 'a\0b']) {
      const refused = expect.objectContaining({ name: 'ObjectStoreError', kind: 'refused' });
      await expect(settle(store.create(key, [])), key).rejects.toEqual(refused);
      await expect(settle(store.read(key)), key).rejects.toEqual(refused);
      await expect(settle(store.remove([key])), key).rejects.toEqual(refused);
    }
  });
}
