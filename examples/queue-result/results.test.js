import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { after, test } from 'node:test';
import { startBroker } from 'flotilla/testing';
import { JobFailedError, openCaller, ResultTimeoutError, startResultWorker } from './results.js';

const cluster = await startBroker();
after(() => cluster.stop());
const PATIENT = { timeoutMs: 30_000 };

/** Starts a worker and two callers. */
async function start(t, topic, handler, options) {
  const queue = { brokers: cluster.brokers, topic };
  const callers = await Promise.all([openCaller(queue), openCaller(queue)]);
  const worker = await startResultWorker({ ...queue, group: topic, onError() {}, ...options }, handler);
  t.after(() => Promise.all([worker.stop({ timeoutMs: 0 }), ...callers.map((caller) => caller.close())]));
  return callers;
}

test('each caller gets its own result, and calls with one id share a job until its result expires', async (t) => {
  const square = t.mock.fn(({ data }) => data * data);
  const [first, second] = await start(t, 'squares', square);
  const results = await Promise.all([
    first.call('two', 2, PATIENT),
    second.call('three', 3, PATIENT),
    first.call('four', 4, PATIENT),
    second.call('four', 4, PATIENT),
  ]);
  assert.deepEqual(results, [4, 9, 16, 16]);
  assert.equal(square.mock.callCount(), 3);

  await cluster.waitForLag('squares.results');
  assert.equal(await second.call('two', 5, PATIENT), 4);
  await cluster.advanceTime('2h');
  assert.equal(await second.call('two', 5, PATIENT), 25);
});

test('a call fails only if the last attempt throws or hangs', async (t) => {
  const handler = ({ id, attempt }) => {
    if (id === 'hangs') return new Promise(() => {});
    if (id === 'throws' || attempt === 1) throw new Error('The printer is on fire');
    return 'printed';
  };
  const [caller] = await start(t, 'prints', handler, { concurrency: 3, attempts: 2, backoffMs: 100, timeoutMs: 500 });
  const [recovers, throws, hangs] = await Promise.all(
    ['recovers', 'throws', 'hangs'].map((id) => caller.call(id, {}, PATIENT).catch((error) => error)),
  );
  assert.equal(recovers, 'printed');
  assert.ok(throws instanceof JobFailedError);
  assert.match(throws.message, /The printer is on fire/);
  assert.ok(hangs instanceof JobFailedError);
});

test('an outage ends a call at its timeout, and calls with more time get their results', async (t) => {
  const events = new EventEmitter();
  const [first, second] = await start(t, 'reports', async ({ id }) => {
    if (id === 'before') {
      events.emit('started');
      await once(events, 'down');
    }
    return `report ${id}`;
  });
  const before = first.call('before', {}, PATIENT);
  await once(events, 'started');
  await assert.rejects(second.call('before', {}, { timeoutMs: 50 }), ResultTimeoutError);

  await cluster.kill(1);
  events.emit('down');
  const during = second.call('during', {}, PATIENT);
  await assert.rejects(second.call('before', {}, { timeoutMs: 200 }), ResultTimeoutError);
  await cluster.restart(1);

  assert.deepEqual(await Promise.all([before, during]), ['report before', 'report during']);
  assert.equal(await second.call('before', {}, PATIENT), 'report before');
});
