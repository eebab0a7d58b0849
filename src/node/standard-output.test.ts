import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';

test('a write fails if the file takes only part of it', ({ skip }) => {
  skip(process.platform === 'win32', 'It needs ulimit');
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-output-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const entryPoints = [fileURLToPath(new URL('standard-output.ts', import.meta.url))];
  buildSync({ entryPoints, format: 'cjs', outfile: join(cwd, 'output.cjs') });
  const script = "require('./output.cjs').standardOutput().write(Buffer.alloc(5000))";
  const { stderr } = spawnSync('sh', ['-c', 'ulimit -f 1; "$0" -e "$1" > file', process.execPath, script], { cwd });
  expect(`${stderr}`).toContain('Error: Cannot write to standard output: EFBIG');
});
