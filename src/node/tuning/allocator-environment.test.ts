import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { ALLOCATOR_ENVIRONMENT, commandHeader } from './allocator-environment.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla command-'));
const { PATH } = process.env;
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function writeCommand(name: string, program: string): string {
  const path = join(directory, name);
  writeFileSync(path, `${commandHeader()}\n"use strict";${program}`, { mode: 0o755 });
  return path;
}

it('a command runs under Node with its arguments, also through a symlink, and keeps preset variables', () => {
  const command = writeCommand('command.cjs', 'console.log(JSON.stringify([process.env, process.argv.slice(2)]))');
  const link = join(directory, 'a link');
  symlinkSync(command, link);
  const run = (path: string, ...args: string[]) =>
    JSON.parse(execFileSync(path, args, { env: { PATH, MALLOC_TOP_PAD_: '5' }, encoding: 'utf8' }));
  const environment = expect.objectContaining({ ...ALLOCATOR_ENVIRONMENT, MALLOC_TOP_PAD_: '5' });
  expect(run(link, 'a b', '$HOME', '')).toEqual([environment, ['a b', '$HOME', '']]);
  expect(run(process.execPath, command, 'x')[1]).toEqual(['x']);
});

it('freed large buffers are returned to the OS, even between live small ones', () => {
  const command = writeCommand(
    'memory.cjs',
    `require('node:v8').setFlagsFromString('--expose-gc');
    const collect = require('node:vm').runInNewContext('gc');
    const make = (bytes) => Buffer.allocUnsafeSlow(bytes).fill(1);
    // A buffer that is larger than those to come, and is freed first.
    make(4_000_000);
    collect();
    collect();
    const before = process.memoryUsage.rss();
    let large = [];
    const small = [];
    for (let i = 0; i < 100; i++) {
      large.push(make(1_000_000));
      small.push(make(10_000));
    }
    large = [];
    collect();
    // The second one ends what the first one left to another thread.
    collect();
    console.log((process.memoryUsage.rss() - before) / 1e6, 'MB beside', small.length);`,
  );
  const keptMegabytes = Number(execFileSync(command, { env: { PATH }, encoding: 'utf8' }).split(' ')[0]);
  expect(keptMegabytes).toBeLessThan(50);
});
