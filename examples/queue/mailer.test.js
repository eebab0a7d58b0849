import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startBroker } from 'flotilla/testing';
import { startMailer } from './mailer.js';

test('each email is sent, or ends in the dead-letter topic', async (t) => {
  const cluster = await startBroker({ topics: { emails: 1 } });
  t.after(() => cluster.stop());
  const addresses = ['ada@example.com', 'full@example.com', 'nobody'];
  await cluster.produce(
    'emails',
    addresses.map((to) => ({ value: JSON.stringify({ to }) })),
  );

  const attempts = {};
  const mailer = await startMailer(cluster.brokers, async ({ to }) => {
    attempts[to] = (attempts[to] ?? 0) + 1;
    if (to === 'full@example.com') throw new Error('The mailbox is full');
  });
  const dead = await cluster
    .waitForRecords('dlq.emails', 2, { decode: JSON.parse, timeout: '30s' })
    .finally(mailer.stop);

  assert.deepEqual(attempts, { 'ada@example.com': 1, 'full@example.com': 3 });
  assert.deepEqual(dead.map(({ value }) => value.to).sort(), ['full@example.com', 'nobody']);
});
