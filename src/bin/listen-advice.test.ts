import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { propertyThatFailed } from './listen-advice.ts';

const host = '127.0.0.1';
const config = {
  listeners: [{ name: 'PLAINTEXT', host: 'broker', port: 1, protocol: 'PLAINTEXT' as const }],
  'raft.listener': { host, port: 2 },
  'http.listener': { host, port: 3 },
  'schema.registry.listener': undefined,
};

test('a port that is in use is traced to its property', async () => {
  const first = createServer().listen(0, host);
  onTestFinished(() => void first.close());
  await once(first, 'listening');
  const { port } = first.address() as { port: number };
  const [error] = await once(createServer().listen(port, host), 'error');
  expect(propertyThatFailed(error, { ...config, 'http.listener': { host, port } })).toBe('http.listener');
  expect(propertyThatFailed(error, config)).toBeUndefined();
});

test('a name that does not resolve is traced to its property', () => {
  const error = Object.assign(new Error(), { syscall: 'getaddrinfo', hostname: 'broker' });
  expect(propertyThatFailed(error, config)).toBe('listeners');
  expect(propertyThatFailed(new Error(), config)).toBeUndefined();
});
