import fs, { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { replaceOnce } from '../../../test/support/replace-once.ts';
import { DiskError } from '../../std/disk.ts';
import { NodeDisk } from './node-disk.ts';
import { makePrivate } from './private-files.ts';

let root: string;
let disk: NodeDisk;
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'flotilla-disk-'));
  disk = await NodeDisk.open(root);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const codeOf = (promise: Promise<unknown>) =>
  promise.then(
    () => 'no error',
    (error: unknown) => (error instanceof DiskError ? error.code : error),
  );

describe('NodeDisk', () => {
  test('writes buffers contiguously, and returns short reads only at the end of the file', async () => {
    const file = await disk.openFile('a', { create: true });
    const pieces = Array.from({ length: 3_000 }, (_, index) => Uint8Array.of(index & 0xff, 1));
    await file.write(10, [...pieces, new Uint8Array(0)]);
    await file.sync();
    expect(await file.size()).toBe(6_010);
    expect(Buffer.from(await file.read(10, 10_000)).equals(Buffer.concat(pieces))).toBe(true);
    expect((await file.read(6_010, 5)).length).toBe(0);
    await file.truncate(12);
    expect(await disk.sizeOf('a')).toBe(12);
    await file.close();
  });

  test('restricts new and existing files to their owner', async () => {
    mkdirSync(join(root, 'topics/old'), { recursive: true });
    writeFileSync(join(root, 'topics/old/0.log'), 'records');
    for (const path of ['.', 'topics', 'topics/old']) chmodSync(join(root, path), 0o755);
    expect(await makePrivate(root)).toEqual([]);
    await disk.makeDirectory('topics/new');
    await (await disk.openFile('topics/new/0.log', { create: true })).close();
    const modes = ['.', 'topics', 'topics/old', 'topics/old/0.log', 'topics/new', 'topics/new/0.log'].map((path) =>
      (statSync(join(root, path)).mode & 0o777).toString(8),
    );
    expect(modes).toEqual(['700', '700', '700', '600', '700', '600']);
  });

  test('reads and writes with O_DIRECT from aligned memory', async () => {
    const file = await disk.openFile('direct', { create: true, direct: true, priority: 'wal' });
    const memory = disk.allocateAligned(3 * 4096).fill(7);
    await file.write(0, [memory.subarray(0, 4096), memory.subarray(8192)]);
    await file.sync();
    expect((await file.read(4096, 8192)).length).toBe(4096);
    expect(await file.read(0, 4096)).toEqual(new Uint8Array(4096).fill(7));
    await file.close();
  });

  test('reads a growing file with O_DIRECT', async () => {
    const growing = await disk.openFile('growing', { create: true });
    const direct = await disk.openFile('growing', { direct: true });
    const piece = new Uint8Array(1_000).fill(7);
    for (let size = 0; size < 300_000; size += piece.length) {
      const [read] = await Promise.all([direct.read(0, 75 * 4096), growing.write(size, [piece])]);
      expect(read.length).toBeGreaterThanOrEqual(size);
    }
    await growing.close();
    await direct.close();
  });

  test('supports nested directories, and reports errors by errno', async () => {
    await disk.makeDirectory('d/e');
    await (await disk.openFile('d/e/b', { create: true })).close();
    await (await disk.openFile('d/e/a', { exclusive: true })).close();
    expect(await disk.list('d/e')).toEqual(['a', 'b']);
    expect(await disk.list('nowhere')).toEqual([]);
    expect(await codeOf(disk.openFile('d/e/a', { exclusive: true }))).toBe('EEXIST');
    expect(await codeOf(disk.openFile('missing'))).toBe('ENOENT');
    await disk.rename('d/e/a', 'd/c');
    await disk.syncDirectory('d');
    await disk.syncDirectory('.');
    expect(await codeOf(disk.rename('missing', 'x'))).toBe('ENOENT');
    expect(await disk.sizeOf('d/c')).toBe(0);
    expect(await disk.sizeOf('d/e')).toBeUndefined();
    await disk.removeFile('d/c');
    await disk.removeFile('d/c');
    await disk.removeDirectory('d');
    await disk.removeDirectory('d');
    expect(await disk.list('.')).toEqual([]);
    const { freeBytes, totalBytes } = await disk.space();
    expect(freeBytes).toBeGreaterThan(0);
    expect(totalBytes).toBeGreaterThanOrEqual(freeBytes);
  });

  test('retries removing a directory while NFS keeps an entry for an open file', async () => {
    await disk.makeDirectory('d');
    writeFileSync(join(root, 'd/a'), 'x');
    const notEmpty = Object.assign(new Error('not empty'), { code: 'ENOTEMPTY' });
    replaceOnce(fs, 'rm', (_path: string, _options: object, callback: (error: Error) => void) => callback(notEmpty));
    await disk.removeDirectory('d');
    expect(await disk.list('.')).toEqual([]);
  });

  test('lets the event loop run between thousands of cached lookups', async () => {
    // A stat that seems slow would send the next ones to the thread pool.
    const now = vi.spyOn(performance, 'now').mockReturnValue(0);
    onTestFinished(() => now.mockRestore());
    let done = 0;
    const inFirstTurn = new Promise<number>((resolve) => setImmediate(() => resolve(done)));
    const lookUp = async (): Promise<void> => {
      for (let i = 0; i < 250; i++, done++) await disk.sizeOf('a');
    };
    await Promise.all(Array.from({ length: 10 }, lookUp));
    expect(await inFirstTurn).toBeLessThanOrEqual(1_000);
  });

  test('runs many operations through few threads', async () => {
    const file = await disk.openFile('many', { create: true });
    await Promise.all(Array.from({ length: 200 }, (_, index) => file.write(index, [Uint8Array.of(index)])));
    expect([...(await file.read(0, 200))]).toEqual(Array.from({ length: 200 }, (_, index) => index));
    await file.close();
  });
});
