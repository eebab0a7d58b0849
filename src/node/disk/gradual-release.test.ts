import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fstatSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { GradualRelease } from './gradual-release.ts';
import { NodeDisk } from './node-disk.ts';

const CONTENT = randomBytes(24 * 2 ** 20);
const OFTEN = { interval: 1, timeout: 20_000 };

let root: string;
let disk: NodeDisk;
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'flotilla-release-'));
  mkdirSync(join(root, 'replica'));
  disk = await NodeDisk.open(root);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** Returns a function that reads the file's size, even after it is unlinked. */
function makeLarge(path: string): () => number {
  writeFileSync(join(root, path), CONTENT);
  const fd = openSync(join(root, path), 'r');
  onTestFinished(() => closeSync(fd));
  return () => fstatSync(fd).size;
}

/** Files are released in order, so this also waits for all earlier ones. */
async function releaseAnother(): Promise<void> {
  const sizeOf = makeLarge('another');
  await disk.removeFile('another');
  await expect.poll(sizeOf, OFTEN).toBe(0);
}

test.each([
  ['file', () => disk.removeFile('replica/0.log')],
  ['directory', () => disk.removeDirectory('replica')],
])('a large %s is unlinked at once, and its space is freed in steps', async (_, remove) => {
  const sizeOf = makeLarge('replica/0.log');
  await remove();
  expect(existsSync(join(root, 'replica/0.log'))).toBe(false);
  const sizes = new Set<number>();
  await expect.poll(() => sizes.add(sizeOf()).has(0), OFTEN).toBe(true);
  expect(sizes.size).toBeGreaterThan(2);
});

test('an open file stays readable after it is renamed and removed', async () => {
  const sizeOf = makeLarge('first');
  const file = await disk.openFile('first');
  await disk.rename('first', 'second');
  await disk.removeFile('second');
  await releaseAnother();
  expect(CONTENT.equals(await file.read(0, CONTENT.length))).toBe(true);
  await file.close();
  await expect.poll(sizeOf, OFTEN).toBe(0);
});

test('a hard-linked copy stays intact', async () => {
  makeLarge('replica/0.log');
  linkSync(join(root, 'replica/0.log'), join(root, 'copy'));
  await disk.removeDirectory('replica');
  await releaseAnother();
  expect(CONTENT.equals(readFileSync(join(root, 'copy')))).toBe(true);
});

test('space is freed at once when it is short', async () => {
  makeLarge('0.log');
  const path = join(root, '0.log');
  const release = new GradualRelease({ freeBytes: async () => CONTENT.length, whenUnused: async () => {} });
  const persist = vi.fn(async () => {});
  await release.around([{ path, sizeBytes: CONTENT.length }], () => rm(path), persist);
  expect(existsSync(path)).toBe(false);
  expect(persist).not.toHaveBeenCalled();
});
