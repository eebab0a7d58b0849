import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { openQueue } from 'flotilla/queue';
import { startBroker } from 'flotilla/testing';
import { startMailer, welcome } from './mailer.js';

test('each email is sent, or ends in the dead-letter topic', async (t) => {
  const cluster = await startBroker({ topics: { emails: 1 } });
  t.after(() => cluster.stop());
  const addresses = ['ada@example.com', 'full@example.com', 'nobody'];
  await cluster.produce(
    'emails',
    addresses.map((to) => ({ value: JSON.stringify({ to }) })),
  );

  const attempts = {};
  const send = async ({ to }) => {
    attempts[to] = (attempts[to] ?? 0) + 1;
    if (to === 'full@example.com') throw new Error('The mailbox is full');
  };
  const mailer = await startMailer(cluster.brokers, send, { attempts: 3, backoffMs: 100 });
  const dead = await cluster
    .waitForRecords('dlq.emails', 2, { decode: JSON.parse, timeout: '30s' })
    .finally(mailer.stop);

  assert.deepEqual(attempts, { 'ada@example.com': 1, 'full@example.com': 3 });
  assert.deepEqual(dead.map(({ value }) => value.to).sort(), ['full@example.com', 'nobody']);
});

test('a new user gets a second email after three days', async (t) => {
  const cluster = await startBroker();
  const queue = await openQueue({ brokers: cluster.brokers, topic: 'emails' });
  const inbox = new EventEmitter();
  const mailer = await startMailer(cluster.brokers, ({ subject }) => inbox.emit('email', subject));
  t.after(() => Promise.all([queue.close(), mailer.stop()]).then(cluster.stop));

  const first = once(inbox, 'email');
  await welcome(queue, 'ada@example.com');
  assert.deepEqual(await first, ['Welcome']);

  const second = once(inbox, 'email');
  await cluster.advanceTime('3d');
  assert.deepEqual(await second, ['How is it going?']);
});
