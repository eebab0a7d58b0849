import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { LOOPBACK, reservePort } from './reserve-port.ts';

test('a reserved port refuses connections, and its owner can listen on it', async () => {
  const { port, release } = await reservePort();
  onTestFinished(release);
  await expect(once(connect(port, LOOPBACK), 'connect')).rejects.toThrow('ECONNREFUSED');
  expect(await listenOnce(port)).toBe(port);
});

test('a reserved port is not given to a server that asks for any free one', async () => {
  const reserved = await Promise.all(Array.from({ length: 200 }, () => reservePort()));
  for (const { release } of reserved) onTestFinished(release);
  const given = new Set<number>();
  // Without the reservation, dozens of them would be given out.
  for (let i = 0; i < 2_000; i++) given.add(await listenOnce(0));
  expect(reserved.filter(({ port }) => given.has(port))).toEqual([]);
});

async function listenOnce(wanted: number) {
  const server = createServer().listen(wanted, LOOPBACK);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
