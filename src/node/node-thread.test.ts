import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ThreadLimitError } from '../std/thread.ts';
import { NodeThread } from './node-thread.ts';
import { ownThreadPath, threadCpuMs } from './thread-cpu.ts';

const LIMIT_MS = 1_000;
/** It reports its start only when it is told to, and responds to no call. */
const PROGRAM = `const { parentPort: port } = require('node:worker_threads');
  port.on('message', (message) => message === 'start' && port.postMessage({ kind: 'started' }));`;

test('the time limit of a call begins when the thread has started', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const worker = new Worker(PROGRAM, { eval: true });
  const next = (event: string) => new Promise((resolve) => worker.once(event, resolve));
  const failed = vi.fn();
  void new NodeThread(() => worker, LIMIT_MS).call({ body: {}, bytes: [] }).catch(failed);
  await next('online');
  await vi.advanceTimersByTimeAsync(2 * LIMIT_MS);
  expect(failed).not.toHaveBeenCalled();
  worker.postMessage('start');
  await next('message');
  await vi.advanceTimersByTimeAsync(LIMIT_MS);
  expect(failed).toHaveBeenCalledOnce();
});

test.runIf(process.platform === 'linux').each([
  ['is to blame if its thread was running', 'for (;;);', true],
  ['is not to blame if only the rest of the process was running', '', false],
])('a call that exceeds its time limit %s', async (_, work, isToBlame) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const program = `const { parentPort: port } = require('node:worker_threads');
    const threadPath = '/proc/' + require('node:fs').readlinkSync('/proc/thread-self');
    port.on('message', () => { port.postMessage({ kind: 'started', threadPath }); ${work} });`;
  const worker = new Worker(program, { eval: true });
  const failure = new NodeThread(() => worker, LIMIT_MS).call({ body: {}, bytes: [] }).catch((error) => error);
  const [{ threadPath }] = await once(worker, 'message');
  await setImmediate();

  const busyThread = isToBlame ? threadPath : ownThreadPath();
  const untilMs = threadCpuMs(busyThread) + LIMIT_MS / 3;
  while (threadCpuMs(busyThread) < untilMs) await setImmediate();
  await vi.advanceTimersByTimeAsync(LIMIT_MS);
  expect((await failure) instanceof ThreadLimitError).toBe(isToBlame);
});
