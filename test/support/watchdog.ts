/**
 * vitest's timeouts need a running event loop and do not cover a file's imports, so a blocked test would hang the whole
 * run. A thread ends such a process, and says where it stood.
 */
import { Worker } from 'node:worker_threads';
import { afterAll, beforeEach, expect } from 'vitest';

/** For imports and hooks, on top of a test's own timeout. */
const GRACE_MS = Number(process.env.WATCHDOG_GRACE_MS ?? 300_000);
const THREAD = Symbol.for('flotilla.watchdog');

// This file runs again for each test file of a process.
const shared: typeof globalThis & { [THREAD]?: Worker } = globalThis;
shared[THREAD] ??= new Worker(new URL('watchdog-thread.js', import.meta.url), { execArgv: [] });
const thread = shared[THREAD];
thread.unref();

const file = expect.getState().testPath;
thread.postMessage({ place: file, limitMs: 4 * GRACE_MS });
beforeEach(({ task }) => thread.postMessage({ place: `${file} > ${task.name}`, limitMs: task.timeout + GRACE_MS }));
afterAll(() => thread.postMessage({ place: `The end of ${file}`, limitMs: 4 * GRACE_MS }));
