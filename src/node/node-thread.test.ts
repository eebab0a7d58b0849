import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ThreadLimitError } from '../std/thread.ts';
import { NodeThread } from './node-thread.ts';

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
  expect(failed).toHaveBeenCalledWith(expect.any(ThreadLimitError));
});
