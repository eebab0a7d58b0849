import { expect, test } from 'vitest';
import type { BrokerConfig } from './broker-config.ts';
import { parseBrokerConfig } from './parse-broker-config.ts';

const HOST = {
  'node.id': '2',
  'broker.host': 'b',
  'brokers.per.host': '3',
  'controller.quorum.voters': '1@a:9192,2@b:9192,3@c:9192',
  'raft.listener': '0.0.0.0:9192',
  'raft.network.trusted': 'true',
  'log.dirs': '/data/',
};

function broker(index: number, changes: Record<string, string | undefined> = {}): BrokerConfig {
  const lines = Object.entries({ ...HOST, ...changes }).filter(([, value]) => value !== undefined);
  return parseBrokerConfig(lines.map((line) => line.join('=')).join('\n'), undefined, index).config;
}

test('the first broker is the one that the file describes without brokers.per.host', () => {
  const { fileValues: _, ...alone } = broker(0, { 'brokers.per.host': undefined });
  expect(broker(0)).toMatchObject({ ...alone, 'brokers.per.host': 3 });
});

test('a further broker has its own id, ports, folders and audit log, and is no initial voter', () => {
  const config = broker(2, {
    listeners: 'PLAINTEXT://[::]:9092,INNER://127.0.0.1:0',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INNER:PLAINTEXT',
    'advertised.listeners': 'PLAINTEXT://b.example.org:19092',
    'wal.dir': '/wal',
    'audit.log.file': '/var/log.d/audit.log',
  });
  expect(config).toMatchObject({
    'node.id': 2002,
    'broker.host': 'b',
    listeners: [{ host: '::', port: 9094 }, { port: 0 }],
    advertised: [{ host: 'b.example.org', port: 19_094 }, { port: 0 }],
    'raft.listener': { host: '0.0.0.0', port: 9194 },
    raftAdvertised: { host: 'b', port: 9194 },
    'http.listener': { port: 9294 },
    'log.dirs': '/data/broker-2002',
    'wal.dir': '/wal/broker-2002',
    'audit.log.file': '/var/log.d/audit-2002.log',
    'controller.quorum.voters': broker(0)['controller.quorum.voters'],
  });
  expect(broker(1)['wal.dir']).toBeUndefined();
  expect(broker(1, { 'audit.log.file': '/var/log.d/audit' })['audit.log.file']).toBe('/var/log.d/audit-1002');
});

test('each broker takes its own replaced directory, and only the first recovers the metadata', () => {
  const [first, third] = [1, 3].map((byte) => Buffer.alloc(16, byte));
  const changes = {
    'replaced.directory.id': `${first!.toString('base64url')},,${third!.toString('base64url')}`,
    'recovery.lost.directory.ids': first!.toString('base64url'),
  };
  const brokers = [0, 1, 2].map((index) => broker(index, changes));
  const replaced = brokers.map((config) => config['replaced.directory.id']);
  expect(replaced).toEqual([first!.toString('hex'), undefined, third!.toString('hex')]);
  expect(brokers.map((config) => config['recovery.lost.directory.ids']?.length)).toEqual([1, undefined, undefined]);
});

test('a broker that the file no longer includes does not start', () => {
  expect(() => broker(3)).toThrow(/Broker 3002 .*brokers.per.host=3/);
});

test.each([
  [{ 'broker.host': undefined }, /^Property brokers.per.host=3 .*broker.host is not set/],
  [{ 'node.id': '1000', 'raft.listener': '127.0.0.1:9192' }, /^Property node.id=1000 .*Allowed: 0 to 999/],
  [{ 'http.listener': '127.0.0.1:65534' }, /^Property http.listener=.*Allowed: a port up to 65533/],
  [{ 'http.listener': 'localhost:9090' }, /^Property http.listener=.*listeners needs ports 9092 to 9094.*3 apart/],
  [{ 'http.listener': '10.0.0.1:9194' }, /^Property http.listener=.*raft.listener needs ports 9192 to 9194/],
  [{ 'advertised.listeners': 'PLAINTEXT://b:9191' }, /advertised.listeners needs ports 9191 to 9193/],
  [{ 'controller.quorum.voters': '1@a:9192,2@b:9192,1002@c:9192' }, /Voter 1002 has the id of a further broker/],
  [{ 'controller.quorum.voters': '1@a:9192,2@b:9192,3@b:9194' }, /Voter 3 has the Raft address of broker 2002/],
])('%j is refused for several brokers, but not for one', (changes, message) => {
  expect(() => broker(0, changes)).toThrow(message);
  expect(() => broker(0, { ...changes, 'brokers.per.host': '1' })).not.toThrow();
});

test.each(['127.0.0.1:9095', '127.0.0.2:9093', '127.0.0.1:65533'])('http.listener=%s overlaps nothing', (address) => {
  expect(() => broker(2, { 'http.listener': address })).not.toThrow();
});
