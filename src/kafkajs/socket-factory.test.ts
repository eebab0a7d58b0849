import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import fc from 'fast-check';
import type { ISocketFactory } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ApiKey } from '../kafka-protocol/api-keys.ts';
import { TestAuthority } from '../local/test-authority.ts';
import { FrameCounter } from './frame-counter.ts';
import type * as published from './kafkajs.d.cts';
import * as implementation from './socket-factory.ts';

const createSocketFactory: typeof published.createSocketFactory = implementation.createSocketFactory;
const SILENCE_MS = 200;

const frame = (...bytes: number[]): Buffer => Buffer.of(0, 0, 0, bytes.length, ...bytes);
const FETCH = frame(0, ApiKey.Fetch);
const RESPONSE = frame(0, 0, 0, 0);

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Leaves every request unanswered, except that `onProbe` gets the probes. Emits `probe`. */
async function startBroker(onProbe: (socket: Socket) => void): Promise<{ server: Server; port: number }> {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.on('data', (request: Buffer) => {
      if (request[5] !== ApiKey.ApiVersions) return;
      onProbe(socket);
      server.emit('probe', socket);
    });
  });
  return { server, port: await listen(server) };
}

function connect(factory: ISocketFactory, port: number, host = '127.0.0.1', ssl: object | null = null) {
  return new Promise<Socket>((resolve, reject) => {
    const socket = factory({ host, port, ssl: ssl as object, onConnect: () => resolve(socket) }).on('error', reject);
    onTestFinished(() => void socket.destroy());
  });
}

/** The connections of the next four probes, which take twice the allowed silence. Rejects if `socket` is cut. */
async function survivesProbes(server: Server, socket: Socket): Promise<Set<Socket>> {
  const cut = once(socket, 'close').then(() => Promise.reject(new Error('The connection was closed')));
  const probes = new Set<Socket>();
  for (let i = 0; i < 4; i++) probes.add((await Promise.race([once(server, 'probe'), cut]))[0]);
  return probes;
}

describe('createSocketFactory', () => {
  it.each([
    ['answers them on one connection', FETCH, (probe: Socket) => probe.write(RESPONSE), 1],
    ['closes their connections', FETCH, (probe: Socket) => probe.destroy(), 4],
    ['throttles them', FETCH, (probe: Socket) => probe.write(frame(0, 0, 9, 0)), 4],
    ['wants a login', frame(0, ApiKey.SaslHandshake), (probe: Socket) => probe.write(RESPONSE), 4],
  ])('lets a request wait at a broker that gets probes and %s', async (_, request, onProbe, connections) => {
    const { server, port } = await startBroker(onProbe);
    const socket = await connect(createSocketFactory({ silenceMs: SILENCE_MS }), port);
    socket.write(request);
    expect((await survivesProbes(server, socket)).size).toBe(connections);
  });

  it('does not blame the broker for a stall of its own process', async () => {
    const { server, port } = await startBroker((probe) => {
      probe.write(RESPONSE);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, SILENCE_MS);
    });
    const socket = await connect(createSocketFactory({ silenceMs: SILENCE_MS }), port);
    socket.write(FETCH);
    expect((await survivesProbes(server, socket)).size).toBe(1);
  });

  it('closes all connections to a silent broker, and rejects new ones until it responds', async () => {
    let isFrozen = true;
    const { server, port } = await startBroker((probe) => isFrozen || probe.write(RESPONSE));
    // Only the first of two pipelined requests is answered.
    server.once('connection', (socket) => socket.once('data', () => socket.write(RESPONSE)));
    const factory = createSocketFactory({ silenceMs: SILENCE_MS });
    const [busy, idle] = [await connect(factory, port), await connect(factory, port)];
    busy.write(FETCH);
    busy.write(FETCH);
    const errors = await Promise.all([once(busy, 'error'), once(idle, 'error')]);
    expect(errors.flat()).toMatchObject([{ code: 'ETIMEDOUT' }, { code: 'ETIMEDOUT' }]);
    await expect(connect(factory, port)).rejects.toThrow(`Broker 127.0.0.1:${port} did not respond for 200 ms`);
    isFrozen = false;
    const [probe] = await once(server, 'probe');
    await once(probe, 'close');
    expect((await connect(factory, port)).readyState).toBe('open');
  });

  it.each([
    ['localhost', {}, 'localhost'],
    ['127.0.0.1', {}, false],
    ['localhost', { servername: 'broker.test' }, 'broker.test'],
  ])('names the server over TLS as kafkajs does, also in probes: %s %j', async (host, options, servername) => {
    const authority = new TestAuthority();
    const pem = authority.keyStoreOf('broker', ['localhost', '127.0.0.1', 'broker.test']);
    const names: TLSSocket['servername'][] = [];
    const server = createTlsServer({ key: pem, cert: pem }, (socket) => {
      names.push(socket.on('error', () => socket.destroy()).servername);
    });
    const ssl = { ca: authority.certificate, ...options };
    const socket = await connect(createSocketFactory({ silenceMs: SILENCE_MS }), await listen(server), host, ssl);
    socket.write(FETCH);
    while (names.length < 2) await once(server, 'secureConnection');
    expect(names).toEqual([servername, servername]);
    await expect(connect(createSocketFactory(), socket.remotePort!, host, {})).rejects.toThrow('certificate');
  });

  it.each([0, Number.NaN, Number.POSITIVE_INFINITY, '1000'])('rejects silenceMs %s', (silenceMs) => {
    expect(() => createSocketFactory({ silenceMs: silenceMs as number })).toThrow(RangeError);
  });
});

it('FrameCounter counts complete frames however the stream is split', () => {
  const sizes = fc.array(fc.nat(600), { minLength: 1 });
  fc.assert(
    fc.property(sizes, fc.integer({ min: 1, max: 700 }), (lengths, step) => {
      const stream = Buffer.concat(lengths.map((size) => Buffer.of(0, 0, size >> 8, size, ...Buffer.alloc(size, 7))));
      const counter = new FrameCounter();
      const allButLast = stream.subarray(0, -1);
      for (let at = 0; at < allButLast.length; at += step) counter.push(allButLast.subarray(at, at + step));
      expect(counter.count).toBe(lengths.length - 1);
      counter.push(stream.subarray(-1));
      expect(counter.count).toBe(lengths.length);
    }),
  );
});
