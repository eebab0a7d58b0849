import { execFile, execFileSync } from 'node:child_process';
import {
  chmodSync,
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import fsPromises from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { itKeepsTheObjectStoreContract } from '../../../test/contracts/object-store-contract.ts';
import { replaceOnce } from '../../../test/support/replace-once.ts';
import { FolderObjectStore } from './folder-object-store.ts';

const roots: string[] = [];
function newRoot(): string {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-folder-store-'));
  roots.push(root);
  return root;
}
afterEach(() => {
  for (const root of roots.splice(0)) rmSync(root, { recursive: true });
});

const refused = expect.objectContaining({ name: 'ObjectStoreError', kind: 'refused' });

describe('FolderObjectStore', () => {
  itKeepsTheObjectStoreContract(async () => {
    const root = newRoot();
    return {
      store: await FolderObjectStore.open(root),
      settle: (promise) => promise,
      async fill(keys) {
        for (const key of keys) {
          mkdirSync(dirname(join(root, key)), { recursive: true });
          writeFileSync(join(root, key), '');
        }
      },
    };
  });

  it('lets one of several processes create an object', async () => {
    const root = newRoot();
    const program = `
      import { FolderObjectStore } from ${JSON.stringify(fileURLToPath(new URL('folder-object-store.ts', import.meta.url)))};
      const store = await FolderObjectStore.open(${JSON.stringify(root)});
      const won = [];
      for (let i = 0; i < 50; i++) {
        if ((await store.create('race/' + i, [Buffer.from(process.pid + '')])) === 'created') won.push(i);
      }
      console.log(JSON.stringify(won));`;
    const run = (): Promise<{ stdout: string }> =>
      promisify(execFile)(process.execPath, ['--import', 'tsx', '--input-type=module', '--eval', program]);
    const outputs = await Promise.all([run(), run(), run()]);
    const won = outputs.flatMap(({ stdout }) => JSON.parse(stdout) as number[]);
    expect(won.sort((a, b) => a - b)).toEqual(Array.from({ length: 50 }, (_, i) => i));
    expect(readdirSync(join(root, '.unfinished'))).toEqual([]);
  });

  it('creates objects in a folder that is being emptied concurrently', async () => {
    const store = await FolderObjectStore.open(newRoot());
    const turns = Array.from({ length: 40 }, async (_, i) => {
      expect(await store.create(`a/b/${i}`, [])).toBe('created');
      await store.remove([`a/b/${i}`]);
    });
    await Promise.all(turns);
    expect((await store.list('')).objects).toEqual([]);
  });

  it('removes abandoned partial files, but only old ones', async () => {
    const root = newRoot();
    mkdirSync(join(root, '.unfinished'));
    writeFileSync(join(root, '.unfinished/old'), 'half');
    writeFileSync(join(root, '.unfinished/new'), 'half');
    utimesSync(join(root, '.unfinished/old'), 1, 1);
    const store = await FolderObjectStore.open(root);
    expect((await store.list('')).objects).toEqual([]);
    expect(readdirSync(join(root, '.unfinished'))).toEqual(['new']);
    await expect(store.read('.unfinished/new')).rejects.toEqual(refused);
  });

  it('says which path the file system refused, and why', async () => {
    const root = newRoot();
    const store = await FolderObjectStore.open(root);
    await store.create('a', []);
    await store.create('b/c', []);
    await expect(store.create('a/b', [])).rejects.toEqual(refused);
    await expect(store.create('b', [])).rejects.toEqual(refused);
    await expect(store.put('b', [])).rejects.toEqual(refused);
    await expect(store.create('x'.repeat(300), [])).rejects.toThrow(/^writing \/.*\/x+ failed: ENAMETOOLONG$/);
    expect(await store.read('b')).toBeUndefined();
    expect(await store.read('a/b')).toBeUndefined();
    await store.remove(['b', 'a/b']);
    expect((await store.list('')).objects.map(({ key }) => key)).toEqual(['a', 'b/c']);
    await expect(FolderObjectStore.open('lake')).rejects.toThrow('The folder must be an absolute path: lake');
  });

  it('reads and lists only complete objects while they are being replaced', async () => {
    const store = await FolderObjectStore.open(newRoot());
    const contents = [1, 2].map((byte) => Buffer.alloc(byte * 1_000_000, byte));
    await store.put('a', [contents[0]!]);
    let isWriting = true;
    const writing = (async () => {
      for (let i = 1; i <= 20; i++) await store.put('a', [contents[i % 2]!]);
      isWriting = false;
    })();
    while (isWriting) {
      const content = await store.read('a');
      expect(contents.some((whole) => whole.equals(content!))).toBe(true);
      const { objects } = await store.list('');
      expect(objects.map(({ key }) => key)).toEqual(['a']);
      expect(contents.map((whole) => whole.length)).toContain(objects[0]!.sizeBytes);
    }
    await writing;
  });

  it('times out every call when the file system hangs', async ({ skip, onTestFinished }) => {
    skip(process.platform === 'win32', 'It needs mkfifo');
    const root = newRoot();
    const store = await FolderObjectStore.open(root, { callMs: 100 });
    // Opening a pipe for reading blocks until there is a writer.
    const pipes = ['pipe-1', 'pipe-2'].map((name) => join(root, name));
    for (const pipe of pipes) execFileSync('mkfifo', [pipe]);
    const calls = [store.read('pipe-1'), store.read('pipe-2'), store.create('a', []), store.list('')];
    for (const result of await Promise.allSettled(calls)) {
      const reason = expect.objectContaining({ kind: 'unavailable', message: expect.stringContaining('100 ms') });
      expect(result).toEqual({ status: 'rejected', reason });
    }
    // The writers stay, because on a busy machine a read may time out before it has begun to open its pipe.
    for (const writer of pipes.map((pipe) => openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK)))
      onTestFinished(() => closeSync(writer));
    await expect.poll(() => store.sizeOf('a').catch(() => 'hangs'), { timeout: 10_000 }).toBeUndefined();
  });

  it('does not recreate an unmounted root', async () => {
    const root = join(newRoot(), 'lake');
    const store = await FolderObjectStore.open(root);
    expect((await store.list('')).objects).toEqual([]);
    rmSync(root, { recursive: true });
    await expect(store.create('a', [])).rejects.toThrow(`The folder ${root} is gone`);
    await expect(store.list('')).rejects.toThrow('ENOENT');
  });

  it('neither reports objects as missing nor writes while unmounted', async () => {
    const root = join(newRoot(), 'lake');
    const store = await FolderObjectStore.open(root);
    await store.create('a/b', [Buffer.from('1')]);
    const gone = expect.objectContaining({ kind: 'unavailable', message: expect.stringContaining(`${root} is gone`) });
    const expectGone = async (): Promise<void> => {
      await expect(store.read('a/b')).rejects.toEqual(gone);
      await expect(store.sizeOf('a/b')).rejects.toEqual(gone);
      await expect(store.create('c/d', [])).rejects.toEqual(gone);
      await expect(store.list('')).rejects.toEqual(gone);
    };
    renameSync(root, `${root}-away`);
    await expectGone();
    // The empty mount point.
    mkdirSync(root);
    await expectGone();
    expect(readdirSync(root)).toEqual([]);
    rmSync(root, { recursive: true });
    renameSync(`${root}-away`, root);
    expect(Buffer.from((await store.read('a/b'))!).toString()).toBe('1');
    expect(await store.create('c/d', [])).toBe('created');
  });

  it('fails a listing if the file system is unmounted during it', async () => {
    const root = join(newRoot(), 'lake');
    const store = await FolderObjectStore.open(root);
    await store.create('a', []);
    replaceOnce(fsPromises, 'readdir', async () => {
      renameSync(root, `${root}-away`);
      mkdirSync(root);
      return [];
    });
    await expect(store.list('')).rejects.toThrow(`${root} is gone`);
  });

  it('opens while the file system is unavailable, and works once it is back', async () => {
    const away = join(newRoot(), 'mount');
    writeFileSync(away, '');
    const store = await FolderObjectStore.open(join(away, 'lake'));
    await expect(store.create('a', [])).rejects.toThrow(`opening ${away}/lake failed: ENOTDIR`);
    await expect(store.read('a')).rejects.toThrow(`opening ${away}/lake failed: ENOTDIR`);
    rmSync(away);
    symlinkSync(`${away}-2`, away);
    await expect(store.create('a', [])).rejects.toThrow(`opening ${away}/lake failed: EEXIST`);
    rmSync(away);
    expect(await store.create('a', [])).toBe('created');
  });

  it('distinguishes permission errors from other failures', async ({ skip }) => {
    skip(process.getuid?.() === 0, 'Permissions do not apply to root');
    const root = newRoot();
    const store = await FolderObjectStore.open(root);
    chmodSync(root, 0o500);
    await expect(store.create('a', [])).rejects.toEqual(expect.objectContaining({ kind: 'denied' }));
    chmodSync(root, 0o700);
  });
});

it('inherits read permissions from a shared root, and otherwise keeps files private', async () => {
  const before = process.umask(0o077);
  onTestFinished(() => void process.umask(before));
  const modesIn = async (isShared: boolean): Promise<string[]> => {
    const root = newRoot();
    chmodSync(root, 0o750);
    await (await FolderObjectStore.open(root, { isShared })).put('a/b/c', [Buffer.from('x')]);
    return ['a', 'a/b', 'a/b/c'].map((path) => (statSync(join(root, path)).mode & 0o777).toString(8));
  };
  expect(await modesIn(true)).toEqual(['750', '750', '640']);
  expect(await modesIn(false)).toEqual(['700', '700', '600']);
});
