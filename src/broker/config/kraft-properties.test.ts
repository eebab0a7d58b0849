import { describe, expect, test } from 'vitest';
import { RAFT_LISTENER } from './listener.ts';
import { tlsSettingsOf } from './listener-tls.ts';
import { parseBrokerConfig } from './parse-broker-config.ts';

const NODE = {
  'node.id': '2',
  'process.roles': 'broker,controller',
  'log.dirs': '/data',
  listeners: 'CLIENT://:9092,CONTROLLER://:9093',
  'advertised.listeners': 'CLIENT://b:9092',
  'listener.security.protocol.map': 'CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'controller.listener.names': 'CONTROLLER',
  'controller.quorum.voters': '1@a:9093,2@b:9093,3@c:9093',
};
const WITH_TLS = {
  'listener.security.protocol.map': 'CLIENT:PLAINTEXT,CONTROLLER:SSL',
  'ssl.keystore.location': '/shared.pem',
  'ssl.truststore.location': '/ca.pem',
};

function parse(changes = {}, environment = {}) {
  const lines = Object.entries({ ...NODE, ...changes }).filter(([, value]) => value !== undefined);
  return parseBrokerConfig(lines.map((line) => line.join('=')).join('\n'), { readFile: () => '', environment });
}

test('the controller listener becomes the Raft listener, and serves no clients', () => {
  const { config, warnings } = parse({ 'advertised.listeners': 'CLIENT://b:9092,CONTROLLER://b:9093' });
  expect(config.listeners).toEqual([{ name: 'CLIENT', host: '', port: 9092 }]);
  expect(config.advertised).toEqual([{ name: 'CLIENT', host: 'b', port: 9092 }]);
  expect(config['raft.listener']).toEqual({ host: '', port: 9093 });
  expect(config.raftAdvertised).toEqual({ host: 'b', port: 9093 });
  expect(warnings).toEqual([
    expect.stringContaining('The controller listener CONTROLLER on port 9093 is PLAINTEXT'),
    expect.stringContaining('Listener CLIENT'),
  ]);
});

test('a file that is valid without the translation keeps its meaning', () => {
  const listeners = 'CLIENT://b:9092,CONTROLLER://b:9093';
  for (const changes of [
    { 'controller.quorum.voters': '2@b:9192' },
    { 'controller.quorum.voters': '1@a:9093' },
    { 'raft.listener': '127.0.0.1:9093' },
    { 'raft.advertised.listener': 'b:9093' },
    { 'controller.quorum.voters': '2@b:9192', 'process.roles': 'controller', 'zookeeper.connect': 'z:2181' },
  ]) {
    const { config } = parse({ listeners, ...changes });
    expect(config.listeners.map(({ name }) => name)).toEqual(['CLIENT', 'CONTROLLER']);
    expect(config['raft.network.trusted']).toBe(false);
  }
});

test.each(['CONTROLLER', 'QUORUM'])('%s, if it would serve clients, must not bypass their authentication', (name) => {
  const changes = {
    ...WITH_TLS,
    'ssl.client.auth': 'required',
    listeners: `CLIENT://b:9092,${name}://b:9093`,
    'listener.security.protocol.map': `CLIENT:SSL,${name}:PLAINTEXT`,
    'controller.listener.names': name,
    'controller.quorum.voters': '2@b:9192',
  };
  expect(() => parse(changes)).toThrow(`Listener ${name} would serve clients without authentication`);
});

test('an SSL controller listener requires mutual TLS, with its own keys', () => {
  const { config } = parse({ ...WITH_TLS, 'listener.name.controller.ssl.keystore.location': '/own.pem' });
  expect(config).toMatchObject({ 'raft.tls.mode': 'required', 'raft.network.trusted': false });
  expect(tlsSettingsOf(config, RAFT_LISTENER).keyStore).toMatchObject({ path: '/own.pem' });
});

describe('with a PLAINTEXT controller listener', () => {
  const secured = {
    ...WITH_TLS,
    listeners: 'CLIENT://:9092,INNER://b:9094,CONTROLLER://:9093',
    'listener.security.protocol.map': 'CLIENT:SSL,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'CLIENT',
  };

  test.each([
    {},
    { 'raft.tls.mode': 'dial' },
    { 'inter.broker.listener.name': undefined },
    { 'inter.broker.listener.name': undefined, 'security.inter.broker.protocol': 'SASL_PLAINTEXT' },
    { 'controller.quorum.voters': '2@b:9093' },
  ])('records get no less protection than on Kafka (%j)', (changes) => {
    expect(() => parse({ ...secured, ...changes })).toThrow(/replicate all records over it.*on 0\.5\.0/);
  });

  test.each([
    [{ 'inter.broker.listener.name': 'INNER' }, 'off'],
    [{ 'raft.network.trusted': 'true' }, 'off'],
    [{ 'raft.tls.mode': 'required' }, 'required'],
  ])('%j starts', (changes, mode) => {
    expect(parse({ ...secured, ...changes }).config['raft.tls.mode']).toBe(mode);
  });

  test('a sole voter at localhost listens only there', () => {
    const { config } = parse({ ...secured, 'controller.quorum.voters': '2@localhost:9093' });
    expect(config).toMatchObject({ 'raft.listener': { host: 'localhost', port: 9093 }, 'raft.network.trusted': false });
  });
});

test('a file may give a config provider another name, but leave no placeholder in a secret', () => {
  const token = { 'http.token': `\${vars:TOKEN}` };
  const declared = { ...token, 'config.providers': 'vars', 'config.providers.vars.class': 'a.EnvVarConfigProvider' };
  const literal = `0123456789\${abcdef}`;
  expect(parse(declared, { TOKEN: literal }).config['http.token']!.reveal()).toBe(literal);
  expect(() => parse(token)).toThrow('Property http.token is not allowed: It has a placeholder');
});

test("Kafka's own server.properties, with its dynamic quorum of one, is accepted", () => {
  const { config } = parse({
    'node.id': undefined,
    'broker.id': '7',
    listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
    'advertised.listeners': 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
    'listener.security.protocol.map': undefined,
    'controller.quorum.voters': undefined,
    'controller.quorum.bootstrap.servers': 'localhost:9093',
  });
  expect(config['controller.quorum.voters']).toEqual([{ brokerId: 7, host: 'localhost', port: 9093 }]);
});

test.each([
  [2, [1]],
  [4, [1, 2, 3]],
  [7, [1, 2, 3, 4, 5]],
])('of %i voters, those with the lowest ids remain, and the others are brokers', (count, ids) => {
  const voters = Array.from({ length: count }, (_, at) => `${count - at}@host-${count - at}:9093`).join();
  const { config, warnings } = parse({ 'node.id': count, 'controller.quorum.voters': voters });
  expect(config['controller.quorum.voters'].map(({ brokerId }) => brokerId)).toEqual(ids);
  expect(config.raftAdvertised).toEqual({ host: `host-${count}`, port: 9093 });
  expect(warnings.join()).toContain(`lists ${count} nodes`);
});

test('references are resolved before the translation', () => {
  const reference = (name: string) => `\${env:${name}}`;
  const changes = { 'node.id': reference('ID'), listeners: `CLIENT://:9092,CONTROLLER://${reference('POD')}:9093` };
  expect(parse(changes, { ID: '3', POD: 'c' }).config['raft.listener']).toEqual({ host: 'c', port: 9093 });
});

test.each([
  [{ 'listener.security.protocol.map': 'CLIENT:PLAINTEXT,CONTROLLER:SASL_SSL' }, 'CONTROLLER uses SASL'],
  [{ 'listener.security.protocol.map': 'CLIENT:PLAINTEXT' }, 'CONTROLLER has no valid security protocol'],
  [{ 'listener.security.protocol.map': undefined, listeners: 'SSL://:9092,CONTROLLER://:9093' }, 'no valid security'],
  [{ ...WITH_TLS, 'raft.tls.mode': 'accept' }, 'The controller listener CONTROLLER is SSL'],
  [{ ...WITH_TLS, 'ssl.truststore.location': undefined }, 'ssl.truststore.location is not set'],
  [{ ...WITH_TLS, 'listener.name.controller.ssl.engine.factory.class': 'Own' }, 'could leave the broker unprotected'],
  [{ 'raft.network.trusted': 'false' }, 'Brokers do not authenticate each other'],
  [{ 'create.topic.policy.class.name': 'Own' }, 'would admit the requests that it rejects'],
  [{ 'process.roles': 'controller' }, 'no separate controllers'],
  [{ 'controller.listener.names': 'OTHER' }, 'this node has no controller listener'],
  [{ listeners: 'CONTROLLER://:9093' }, 'only controller listeners'],
  [{ 'controller.quorum.voters': undefined, 'zookeeper.connect': 'z:2181' }, 'does not use ZooKeeper'],
  [{ 'controller.quorum.voters': undefined, 'controller.quorum.bootstrap.servers': 'a:9093' }, 'the ids of all voters'],
  [{ 'controller.quorum.voters': '2@b:9192' }, 'or no controller listener'],
])('%j is rejected', (changes, message) => {
  expect(() => parse(changes)).toThrow(message);
});
