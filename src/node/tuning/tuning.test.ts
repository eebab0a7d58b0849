/** This folder relies on Node internals and falls back silently. These tests detect when they change. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readInto } from './read-into.ts';
import { whyUntuned } from './tuning-switch.ts';

test.for([
  ['reads straight into the memory of its receiver', '', 'x'],
  ['keeps its socket if tuning is off', '1', '\0'],
])('an accepted connection %s', async ([, noTuning, expected], { skip }) => {
  skip(whyUntuned({ env: {}, version: process.version }) !== undefined, 'This version of Node is not tuned');
  vi.stubEnv('FLOTILLA_NO_TUNING', noTuning);
  onTestFinished(() => void vi.unstubAllEnvs());
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  connect((server.address() as AddressInfo).port, '127.0.0.1').end('x');
  const [accepted] = await once(server, 'connection');
  const buffer = Buffer.alloc(1);
  await once(readInto(accepted, { buffer, callback: () => true }), 'close');
  expect(buffer.toString()).toBe(expected);
});

test.each([
  ['', process.version, whyUntuned({ env: {}, version: process.version }) === undefined],
  ['1', process.version, false],
  ['0', 'v26.0.0', true],
  ['', 'v99.0.0', false],
])('with FLOTILLA_NO_TUNING=%j on Node %s, flags are changed and reported: %s', async (noTuning, version, isTuned) => {
  const program = `
    const { cachedDataVersionTag } = await import('node:v8');
    const { tuneRuntime } = await import('${new URL('tune-runtime.ts', import.meta.url)}');
    Object.defineProperty(process, 'version', { value: '${version}' });
    const before = cachedDataVersionTag();
    console.log(JSON.stringify([tuneRuntime(1).flags.length > 0, cachedDataVersionTag() !== before]));`;
  const args = ['--import', 'tsx', '--input-type=module', '-e', program];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    env: { ...process.env, FLOTILLA_NO_TUNING: noTuning },
  });
  expect(JSON.parse(stdout)).toEqual([isTuned, isTuned]);
});

test('V8 knows the flags that a broker sets', async () => {
  const program = `
    (await import('${new URL('garbage-collector.ts', import.meta.url)}')).tuneGarbageCollector();
    (await import('node:v8')).setFlagsFromString('--no-such-flag');`;
  const { stderr } = await promisify(execFile)(process.execPath, [
    '--import',
    'tsx',
    '--input-type=module',
    '-e',
    program,
  ]);
  expect(stderr.match(/flag --\S+/g)).toEqual(['flag --no-such-flag']);
});
