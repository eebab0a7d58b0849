import { expect, test } from 'vitest';
import { problemIn } from './upgrade-check.ts';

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
  [{ listeners: 'SSL://:9092,CONTROLLER://:9093', 'raft.tls.mode': 'required' }, true],
  [{ 'raft.tls.mode': 'required' }, false],
  [{ 'raft.network.trusted': 'false' }, false],
  [{ 'controller.quorum.voters': '1@localhost:9093' }, false],
  [{ 'listener.security.protocol.map': 'SSL:SSL' }, false],
  [{ listeners: 'PLAINTEXT://:9092' }, false],
])('a broker with %j may be rejected: %s', (changes, expected) => {
  const values = Object.entries({ ...TRANSLATED, ...changes });
  expect(problemIn(values.map(([name, value]) => ({ name, value, source: 'file' }))) !== undefined).toBe(expected);
});
