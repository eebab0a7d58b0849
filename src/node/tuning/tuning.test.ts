/** This folder relies on Node internals and falls back silently. These tests detect when they change. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { readInto } from './read-into.ts';

test('an accepted connection reads straight into the memory of its receiver', async () => {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  connect((server.address() as AddressInfo).port, '127.0.0.1').end('x');
  const [accepted] = await once(server, 'connection');
  const buffer = Buffer.alloc(1);
  await once(readInto(accepted, { buffer, callback: () => true }), 'close');
  expect(buffer.toString()).toBe('x');
});

test('V8 knows the flags that a broker sets', async () => {
  const program = `
    (await import('${new URL('garbage-collector.ts', import.meta.url)}')).tuneGarbageCollector();
    (await import('${new URL('compiler-at-start.ts', import.meta.url)}')).optimizeLessAtStart();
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
