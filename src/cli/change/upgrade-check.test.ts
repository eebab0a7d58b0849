import { expect, test } from 'vitest';
import { mayReplicateInClear } from './upgrade-check.ts';

/** As 0.5.0 describes a Kafka node's file. */
const TRANSLATED = {
  listeners: 'SSL://:9092',
  'listener.security.protocol.map': 'SSL:SSL, CONTROLLER:PLAINTEXT',
  'controller.quorum.voters': '1@a:9093,2@b:9093,3@c:9093',
  'raft.network.trusted': 'true',
};

test.each([
  [{}, true],
  [{ 'raft.tls.mode': 'dial' }, true],
  [{ 'raft.tls.mode': 'required' }, false],
  [{ 'raft.network.trusted': 'false' }, false],
  [{ 'controller.quorum.voters': '1@localhost:9093' }, false],
  [{ 'listener.security.protocol.map': 'SSL:SSL' }, false],
  [{ listeners: 'PLAINTEXT://:9092' }, false],
])('a broker with %j may replicate in clear: %s', (changes, expected) => {
  const values = Object.entries({ ...TRANSLATED, ...changes });
  expect(mayReplicateInClear(values.map(([name, value]) => ({ name, value, source: 'file' })))).toBe(expected);
});
