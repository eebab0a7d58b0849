import { execFileSync } from 'node:child_process';
import { expect, it, vi } from 'vitest';
import { ALLOCATOR_ENVIRONMENT, applyAllocatorEnvironment, type ReplaceableProcess } from './allocator-environment.ts';

function replacementsOf(facts: Partial<ReplaceableProcess>): unknown[] {
  const execve = vi.fn();
  const command = { execPath: '/node', execArgv: ['--flag'], argv: ['/node', 'a link', 'a b', '$HOME', ''] };
  applyAllocatorEnvironment({ platform: 'linux', version: 'v26.0.0', env: {}, execve, ...command, ...facts });
  return execve.mock.calls;
}

it('a broker is started again with its arguments, and keeps preset variables', () => {
  const env = { HOME: '/home', MALLOC_TOP_PAD_: '5' };
  expect(replacementsOf({ env })).toEqual([
    [
      '/node',
      ['/node', '--max-semi-space-size=16', '--flag', 'a link', 'a b', '$HOME', ''],
      { ...ALLOCATOR_ENVIRONMENT, ...env },
    ],
  ]);
});

it('a broker is started again with a smaller young generation, but only once', () => {
  const facts = { env: ALLOCATOR_ENVIRONMENT, argv: ['/node', 'broker'] };
  const execArgv = ['--max-semi-space-size=16', '--flag'];
  expect(replacementsOf(facts)).toEqual([['/node', ['/node', ...execArgv, 'broker'], ALLOCATOR_ENVIRONMENT]]);
  expect(replacementsOf({ ...facts, execArgv })).toEqual([]);
});

it.each<Partial<ReplaceableProcess>>([
  { env: { ...ALLOCATOR_ENVIRONMENT, NODE_OPTIONS: '--max_semi_space_size=64' } },
  { env: { ...ALLOCATOR_ENVIRONMENT, FLOTILLA_NO_TUNING: '1' } },
  { version: 'v99.0.0', env: ALLOCATOR_ENVIRONMENT },
  { platform: 'darwin' },
  { platform: 'win32' },
  { channel: {} },
])('a broker is not started again with %j', (facts) => expect(replacementsOf(facts)).toEqual([]));

it('freed large buffers are returned to the OS, even between live small ones', () => {
  const program = `require('node:v8').setFlagsFromString('--expose-gc');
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
    console.log((process.memoryUsage.rss() - before) / 1e6, 'MB beside', small.length);`;
  const output = execFileSync(process.execPath, ['--eval', program], { env: ALLOCATOR_ENVIRONMENT, encoding: 'utf8' });
  const keptMegabytes = Number(output.split(' ')[0]);
  expect(keptMegabytes).toBeLessThan(50);
});
