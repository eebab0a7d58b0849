import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { tryLockFile } from './file-lock.ts';

vi.mock('node:child_process', () => {
  const error = Object.assign(new Error('spawnSync flock EAGAIN'), { code: 'EAGAIN' });
  return { spawnSync: () => ({ status: null, signal: null, stderr: null, error }) };
});

test.runIf(process.platform === 'linux')('a limit on processes is not taken for a file system without locks', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-lock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  expect(() => tryLockFile(join(directory, 'broker.lock'))).toThrow('did not start');
});
