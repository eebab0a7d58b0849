import { expect, test } from 'vitest';
import { parseBrokerConfig } from './parse-broker-config.ts';

const SECURED = {
  'node.id': '1',
  'log.dirs': '/data',
  'controller.quorum.voters': '1@127.0.0.1:9192',
  listeners: 'SASL_SSL://b:9092',
  'ssl.keystore.location': '/broker.pem',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
  'schema.registry.listener': '0.0.0.0:8081',
};

function parse(changes = {}) {
  const lines = Object.entries({ ...SECURED, ...changes }).map((line) => line.join('='));
  return parseBrokerConfig(lines.join('\n'), { readFile: () => '', environment: {} });
}

test('by default, the registry takes no password in clear that the Kafka listeners protect', () => {
  expect(() => parse()).toThrow('Set schema.registry.security.protocol=SSL');
});

test.each([
  { 'schema.registry.security.protocol': 'SSL' },
  { 'schema.registry.security.protocol': 'PLAINTEXT' },
  { 'listener.name.schema_registry.network.trusted': 'true' },
  { 'schema.registry.listener': '127.0.0.1:8081' },
  { listeners: 'SASL_PLAINTEXT://b:9092' },
  { listeners: 'PLAINTEXT://0.0.0.0:9092', 'advertised.listeners': 'PLAINTEXT://b:9092' },
])('a registry starts with %j', (changes) => {
  expect(parse(changes).config['schema.registry.listener']).toMatchObject({ port: 8081 });
});
