import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Deadline } from '../http/deadline.ts';
import { RangeConnection } from './range-connection.ts';

const head = (length: number | string, more = '') => `HTTP/1.1 206 OK\r\nContent-Length: ${length}\r\n${more}\r\n`;

async function connectTo(answer: (socket: Socket) => unknown, { idleMs = 60_000, callMs = 60_000 } = {}) {
  const server = createServer({ noDelay: true }, (socket) =>
    socket.on('error', () => {}).on('data', () => answer(socket)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const deadline = new Deadline(callMs);
  onTestFinished(() => {
    server.close();
    deadline.cancel();
  });
  const { port } = server.address() as AddressInfo;
  const connection = new RangeConnection({ protocol: 'http:', hostname: '127.0.0.1', port });
  const get = (memory = Buffer.alloc(8)) => connection.get({ path: '/a', headers: {}, idleMs, deadline }, memory);
  return { connection, get };
}

test('reads consecutive large responses into the given memory', async () => {
  const body = randomBytes(3_000_000);
  const { get } = await connectTo((socket) => socket.write(Buffer.concat([Buffer.from(head(body.length)), body])));
  for (const memory of [Buffer.alloc(body.length), Buffer.alloc(body.length)]) {
    await get(memory);
    expect(memory.equals(body)).toBe(true);
  }
});

test('reads a response that arrives byte by byte', async () => {
  const { get } = await connectTo(async (socket) => {
    for (const byte of `${head(3, 'Content-Range: bytes 0-2/9\r\n')}abc`) await setImmediate(socket.write(byte));
  });
  expect(await get()).toMatchObject({ headers: { 'content-range': 'bytes 0-2/9' }, body: Buffer.from('abc') });
});

test.each([
  ['an error', 'HTTP/1.1 503 Slow Down\r\nContent-Length: 0\r\n\r\n'],
  ['chunks', head(3, 'Transfer-Encoding: chunked\r\n')],
  ['a body that does not fit', head(9)],
  ['a length that is none', head('-1')],
  ['a head without an end', 'x'.repeat(20_000)],
])('leaves %s to the standard client', async (_, text) => {
  const { connection, get } = await connectTo((socket) => socket.write(text));
  expect([await get(), connection.isOpen]).toEqual([undefined, false]);
});

test.each([`${head(3)}abcdef`, `${head(3, 'Connection: close\r\n')}abc`])(
  'is not used again after %j',
  async (text) => {
    const { connection, get } = await connectTo((socket) => socket.write(text));
    expect([`${(await get())?.body}`, connection.isOpen]).toEqual(['abc', false]);
  },
);

test.each([
  ['end', {}, 'closed'],
  ['write', { idleMs: 20 }, 'idle for 20 ms'],
  ['write', { callMs: 20 }, 'timed out'],
] as const)('rejects a truncated response (%s, %j)', async (method, limits, message) => {
  const { get } = await connectTo((socket) => socket[method](`${head(3)}a`), limits);
  await expect(get()).rejects.toThrow(message);
});
