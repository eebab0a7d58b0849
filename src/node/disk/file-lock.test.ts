import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { tryLockFile } from './file-lock.ts';

test('a process limit is not mistaken for a file system without locks', ({ skip }) => {
  skip(process.platform !== 'linux', 'Only Linux locks with flock');
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-lock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const error = Object.assign(new Error('spawnSync flock EAGAIN'), { code: 'EAGAIN' });
  const spawn = () => ({ status: null, signal: null, stderr: null, error });
  expect(() => tryLockFile(join(directory, 'broker.lock'), { spawn: spawn as never })).toThrow('did not start');
});
