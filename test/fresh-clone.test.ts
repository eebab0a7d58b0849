/** What a clone's commands install and build before they run. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '..');

let clone: string;
beforeEach(() => {
  clone = mkdtempSync(join(tmpdir(), 'flotilla-clone-'));
  for (const file of ['cluster.sh', 'package.json', 'package-lock.json', 'tsconfig.json', 'scripts/install-missing.js'])
    cpSync(join(ROOT, file), join(clone, file));
  write('bin/npm', '#!/bin/sh\necho "npm $1"\nsleep 0.5\nmkdir node_modules\ntouch node_modules/.package-lock.json\n');
  return () => rmSync(clone, { recursive: true, force: true });
});

function write(path: string, text: string): void {
  mkdirSync(dirname(join(clone, path)), { recursive: true });
  writeFileSync(join(clone, path), text, { mode: 0o755 });
}

function run(command: string, ...args: string[]) {
  const env = { ...process.env, PATH: `${clone}/bin:${process.env.PATH}` };
  return spawnSync(command, args, { cwd: clone, env, encoding: 'utf8' });
}

describe.skipIf(process.platform === 'win32')('a clone', () => {
  test('installs its dependencies before the first test run only', () => {
    write('src/main.ts', '');
    write('dist/scripts/cluster.js', '');
    write('dist/.built', '');
    const outputs = [1, 2].map(() => run(process.execPath, 'scripts/install-missing.js').stderr);
    expect(outputs).toEqual([expect.stringMatching(/^npm ci$/m), '']);
  });

  test('installs once if its cluster and its tests start at the same time', () => {
    write('src/main.ts', '');
    write('dist/scripts/cluster.js', '');
    write('dist/.built', '');
    const { stderr } = run('sh', '-c', './cluster.sh start & node scripts/install-missing.js; wait');
    expect(stderr.match(/^npm ci$/gm)).toHaveLength(1);
  });

  test('can inspect and stop its cluster while its source does not build', () => {
    write('dist/scripts/cluster.js', 'console.log(process.argv[2]);');
    write('src/main.ts', 'const = ;');
    for (const command of ['stop', 'kill', 'status', 'logs', 'wipe'])
      expect(run('./cluster.sh', command)).toMatchObject({ stdout: `${command}\n`, stderr: '' });
    expect(run('./cluster.sh', 'start').stderr).toContain('The build failed');
  });
});
