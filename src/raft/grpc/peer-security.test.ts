import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { BROKER_TLS, STRANGER_TLS } from '../../../test/fixtures/peer-certificates.ts';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { nodeTimers } from '../../node/node-time.ts';
import { createPeerServer, type PeerSecurity } from './peer-security.ts';

/** A Raft port that echoes messages. */
async function listen(security: PeerSecurity = {}) {
  const time = new SimulatedTime();
  const server = createPeerServer({ tls: BROKER_TLS, ...security }, time, (_, take) => {
    const socket = take({ buffer: Buffer.alloc(0), callback: () => expect.unreachable() });
    socket.pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const dial = (options: ConnectionOptions = {}) => connectTls({ ...address, ...BROKER_TLS, ...options });
  return { time, server, address, dial };
}

async function echoOf(socket: Socket): Promise<string> {
  socket.write('hello');
  return `${await once(socket, 'data')}`;
}

test.each([
  ['say nothing', []],
  ['never finish their handshake', [0x16]],
])('connections that %s are limited, time out, and do not block brokers', async (_, bytes) => {
  const { time, server, address, dial } = await listen();
  const ends: Promise<unknown>[] = [];
  for (let left = 100; left > 0; left--) {
    const socket = connect(address).on('error', () => {});
    socket.write(Buffer.from(bytes));
    ends.push(new Promise((resolve) => socket.once('close', resolve)));
    await once(server, 'connection');
  }
  await Promise.all(ends.slice(0, -64));
  const broker = dial();
  expect(await echoOf(broker)).toBe('hello');
  await time.runFor(10_000);
  await Promise.all(ends);
  expect(await echoOf(broker)).toBe('hello');
  broker.end();
});

test('accepts only the configured TLS versions', async () => {
  const { dial } = await listen({ tlsOptions: { minVersion: 'TLSv1.3' } });
  await expect(once(dial({ maxVersion: 'TLSv1.2' }), 'secureConnect')).rejects.toThrow(/protocol version/);
});

test('reports a rejected client and the problem with its certificate', async () => {
  const told: string[][] = [];
  const security = { tls: BROKER_TLS, onStranger: (...words: string[]) => void told.push(words) };
  const server = createPeerServer(security, nodeTimers, (socket) => socket.destroy());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  connectTls({ host: '127.0.0.1', port, cert: STRANGER_TLS.cert, key: STRANGER_TLS.key, ca: BROKER_TLS.ca })
    .on('error', () => {})
    .resume();
  await expect.poll(() => told, { timeout: 30_000 }).toEqual([['127.0.0.1', expect.stringContaining('SELF_SIGNED')]]);
});
