import { whyInert } from '../../broker/config/inert-broker-properties.ts';
import { unknownProperties } from '../../broker/config/set-values.ts';
import { SCRAM_MECHANISMS } from '../../kafka-protocol/sasl/scram-keys.ts';
import type { Configs } from '../testing.d.cts';
import { OWN_PROPERTIES } from './embedded-cluster.ts';

/** The listener of the code under test. */
export const CLIENT_LISTENER = 'CLIENT';
/** The listener of the cluster's own methods, to which no request fault, login or ACL applies. */
export const CONTROL_LISTENER = 'CONTROL';

const ANONYMOUS = 'User:ANONYMOUS';
const SCRAM = SCRAM_MECHANISMS.map(({ name }) => name);

/** Short Raft timeouts are safe here: the brokers share a thread, so a busy machine delays them all alike. */
export const TEST_DEFAULTS: Configs = {
  'wal.segment.bytes': 2 ** 20,
  'wal.max.bytes': 2 ** 25,
  'disk.reserve.bytes': 0,
  'disk.free.min.bytes': 2 ** 20,
  'disk.check.interval.ms': 100,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
  'group.min.session.timeout.ms': 100,
  'group.consumer.heartbeat.interval.ms': 500,
  'group.consumer.min.heartbeat.interval.ms': 50,
  'group.consumer.min.session.timeout.ms': 100,
  'group.consumer.assignment.interval.ms': 0,
  'group.share.heartbeat.interval.ms': 500,
  'raft.heartbeat.interval.ms': 50,
  'raft.liveness.timeout.ms': 300,
  'shutdown.transfer.timeout.ms': 1000,
};

/** The properties that all brokers of a test cluster share. Throws for a name that cannot be set. */
export function testProperties(given: Configs, users: Readonly<Record<string, string>>): Configs {
  const [unknown] = unknownProperties(
    Object.keys(given).filter((name) => whyInert(name) === undefined),
    'cannot be set',
  );
  if (unknown !== undefined) throw new Error(unknown);
  const own = [...OWN_PROPERTIES, 'schema.registry.listener'].find((name) => name in given);
  if (own !== undefined) {
    const options = own === 'schema.registry.listener' ? 'option schemaRegistryPort' : 'options port and directory';
    throw new Error(`Property ${own} is set by the test cluster. Remove it, and see the ${options}`);
  }
  const hasUsers = Object.keys(users).length > 0;
  const protocol =
    given['listener.security.protocol.map'] ?? `${CLIENT_LISTENER}:${hasUsers ? 'SASL_PLAINTEXT' : 'PLAINTEXT'}`;
  return {
    ...TEST_DEFAULTS,
    // Request faults and the wait for a member's first fetch need every Fetch to name its partitions.
    'max.incremental.fetch.session.cache.slots': 0,
    ...(hasUsers ? logins(Object.entries(users)) : {}),
    // The control listener would let anonymous clients into the registry.
    'schema.registry.authentication.required': hasLogins(given, `${protocol}`),
    ...given,
    ...(given['authorizer.class.name'] ? superUsers(given, `${protocol}`) : {}),
    'listener.security.protocol.map': `${protocol},${CONTROL_LISTENER}:PLAINTEXT`,
  };
}

function logins(users: readonly (readonly [string, string])[]): Configs {
  const plain = users.map(([name, password]) => `${quoted(`user_${name}`)}=${quoted(password)}`);
  const scram = users.flatMap(([name, password]) =>
    SCRAM.map((mechanism) => `${mechanism}=[name=${quoted(name)},password=${quoted(password)}]`),
  );
  return {
    'sasl.enabled.mechanisms': ['PLAIN', ...SCRAM].join(),
    'sasl.bootstrap.credentials': scram.join(),
    'listener.name.client.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required ${plain.join(' ')};`,
  };
}

/** Makes the control listener's anonymous user a super user, without granting that to anonymous clients. */
function superUsers(given: Configs, protocol: string): Configs {
  const named = `${given['super.users'] ?? ''}`;
  return {
    'super.users': named === '' ? ANONYMOUS : `${named};${ANONYMOUS}`,
    ...(hasLogins(given, protocol) || named.includes(ANONYMOUS) ? {} : { 'super.users.listeners': CONTROL_LISTENER }),
  };
}

function hasLogins(given: Configs, protocol: string): boolean {
  return protocol.includes('SASL') || given['ssl.client.auth'] === 'required';
}

function quoted(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}
