import { spawn, spawnSync } from 'node:child_process';
import { closeSync, statSync } from 'node:fs';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DirectoryLock, DirectoryLockedError } from './directory-lock.ts';
import { tryLockFile } from './file-lock.ts';

/** Separate network namespaces hide abstract sockets from each other, as in two containers. */
const OTHER_NAMESPACE = ['unshare', '--net', '--map-root-user'] as const;
const hasNamespaces = spawnSync(OTHER_NAMESPACE[0], [...OTHER_NAMESPACE.slice(1), 'true']).status === 0;

let directory = '';
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'directory-lock-'));
});
afterAll(() => rm(directory, { recursive: true }));

describe('DirectoryLock', () => {
  it('rejects a second holder, also by another path, until the first releases', async () => {
    const link = `${directory}-link`;
    await symlink(directory, link);
    try {
      const lock = await DirectoryLock.acquire(directory);
      await expect(DirectoryLock.acquire(directory)).rejects.toThrow(DirectoryLockedError);
      await expect(DirectoryLock.acquire(link)).rejects.toThrow('in use by another process');
      await lock.release();
      const again = await DirectoryLock.acquire(link);
      await again.release();
    } finally {
      await rm(link);
    }
  });

  it('is released when its process is killed', async () => {
    const child = await holdElsewhere([]);
    await expect(DirectoryLock.acquire(directory)).rejects.toThrow(
      `in use by another process: process ${child.pid} on`,
    );
    await child.kill();
    const lock = await DirectoryLock.acquire(directory);
    expect(lock.warning).toBeUndefined();
    await lock.release();
  });

  it('refuses a second holder from another container', async ({ skip }) => {
    skip(!hasNamespaces, 'It needs the right to create Linux namespaces');
    const child = await holdElsewhere(OTHER_NAMESPACE);
    await expect(DirectoryLock.acquire(directory)).rejects.toThrow(DirectoryLockedError);
    await child.kill();
    await (await DirectoryLock.acquire(directory)).release();
  });

  it('holds the file lock while its descriptor is open', async () => {
    const path = join(directory, 'broker.lock');
    const lock = tryLockFile(path);
    if (lock.kind !== 'locked') throw new Error(JSON.stringify(lock));
    expect(tryLockFile(path)).toMatchObject({
      kind: 'held',
      holder: expect.stringContaining(`process ${process.pid}`),
    });
    await expect(DirectoryLock.acquire(directory)).rejects.toThrow(DirectoryLockedError);
    closeSync(lock.fd);
    await (await DirectoryLock.acquire(directory)).release();
  });

  it('is mutually exclusive with older brokers that use only the socket', async ({ skip }) => {
    skip(process.platform !== 'linux', 'Only Linux has abstract sockets');
    const { dev, ino } = statSync(directory);
    const listenAsBefore = () =>
      new Promise<() => Promise<void>>((resolve, reject) => {
        const server = createServer().once('error', reject);
        server.listen(`\0flotilla-${dev}-${ino}`, () =>
          resolve(() => new Promise((closed) => server.close(() => closed()))),
        );
      });
    const release = await listenAsBefore();
    await expect(DirectoryLock.acquire(directory)).rejects.toThrow(DirectoryLockedError);
    await release();
    const lock = await DirectoryLock.acquire(directory);
    await expect(listenAsBefore()).rejects.toThrow('EADDRINUSE');
    await lock.release();
  });
});

/** A process that holds the directory, started by `command`. */
async function holdElsewhere(command: readonly string[]): Promise<{ pid: number; kill(): Promise<void> }> {
  const module = new URL('./directory-lock.ts', import.meta.url).href;
  const code = `import { DirectoryLock } from ${JSON.stringify(module)};
    await DirectoryLock.acquire(${JSON.stringify(directory)});
    console.log('locked');
    process.stdin.resume();`;
  const [program, ...args] = [...command, process.execPath, '--import', 'tsx', '--input-type=module', '--eval', code];
  const child = spawn(program as string, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  await new Promise((resolve) => child.stdout.once('data', resolve));
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  return {
    pid: child.pid as number,
    kill: () => {
      child.kill('SIGKILL');
      return exited;
    },
  };
}
