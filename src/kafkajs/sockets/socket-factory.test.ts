import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import * as fc from 'fast-check';
import type { ISocketFactory } from 'kafkajs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { TestAuthority } from '../../local/test-authority.ts';
import type * as published from '../kafkajs.d.cts';
import { FrameCounter } from './frame-counter.ts';
import * as implementation from './socket-factory.ts';

const createSocketFactory: typeof published.createSocketFactory = implementation.createSocketFactory;
const SILENCE_MS = 200;

const frame = (...bytes: number[]): Buffer => Buffer.of(0, 0, 0, bytes.length, ...bytes);
const requestOf = (apiKey: number): Buffer => frame(0, apiKey, 0, 1, 0, 0, 0, 0);
const FETCH = requestOf(ApiKey.Fetch);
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

/** The connections of the next four probes at `server`. Rejects if `socket` is cut. */
async function survivesProbes(server: Server, socket: Socket): Promise<Set<Socket>> {
  const cut = once(socket, 'close').then(() => Promise.reject(new Error('The connection was closed')));
  const probes = new Set<Socket>();
  for (let i = 0; i < 4; i++) probes.add((await Promise.race([once(server, 'probe'), cut]))[0]);
  return probes;
}

/** Answers everything but Fetch. While it is frozen, it holds its responses back. Emits `probe` for each of them. */
class FakeBroker {
  port = 0;
  listed: readonly FakeBroker[] = [];
  isFrozen = false;
  readonly held: (() => void)[] = [];
  readonly server: Server = createServer((socket) => {
    const requests = new FrameCounter((head) => {
      const apiKey = Buffer.concat(head).readInt16BE();
      if (apiKey === ApiKey.Fetch) return;
      const respond = () => socket.write(apiKey === ApiKey.Metadata ? this.#metadata() : RESPONSE);
      if (this.isFrozen) this.held.push(respond);
      else respond();
      this.server.emit('probe', socket);
    });
    socket.on('error', () => socket.destroy()).on('data', (chunk: Buffer) => requests.push(chunk));
  });

  #metadata(): Buffer {
    const host = [0, 9, ...Buffer.from('127.0.0.1')];
    const brokers = this.listed.flatMap(({ port }, id) => [0, 0, 0, id, ...host, 0, 0, port >> 8, port, 255, 255]);
    return frame(0, 0, 0, 0, 0, 0, 0, this.listed.length, ...brokers);
  }
}

/** A client gets its metadata from `silent`, which then freezes during a Fetch. */
async function freezeDuringFetch({ usesSasl = false, brokers = 2, silenceMs = SILENCE_MS } = {}) {
  const [silent, other] = [new FakeBroker(), new FakeBroker()];
  for (const broker of [silent, other]) {
    broker.port = await listen(broker.server);
    broker.listed = [silent, other].slice(0, brokers);
  }
  const factory = createSocketFactory({ silenceMs });
  const reconnect = () => connect(factory, silent.port);
  const socket = await reconnect();
  for (const apiKey of [...(usesSasl ? [ApiKey.SaslHandshake] : []), ApiKey.Metadata]) {
    socket.write(requestOf(apiKey));
    await once(socket, 'data');
  }
  silent.isFrozen = true;
  socket.write(FETCH);
  return { silent, other, socket, reconnect };
}

describe('a silent broker', () => {
  it('keeps its connections while its cluster lists it, and then they end as if it had been killed', async () => {
    const { other, socket } = await freezeDuringFetch();
    await survivesProbes(other.server, socket);
    other.listed = [other];
    await once(socket, 'end');
  });

  it.each([false, true])('keeps its connections while the others are silent too (SASL: %s)', async (usesSasl) => {
    const { other, socket } = await freezeDuringFetch({ usesSasl });
    other.isFrozen = true;
    expect((await survivesProbes(other.server, socket)).size).toBe(4);
  });

  it('gets fifteen times as long if it is the only one', async () => {
    const { socket } = await freezeDuringFetch({ brokers: 1, silenceMs: 100 });
    const startedMs = performance.now();
    await once(socket, 'error');
    expect(performance.now() - startedMs).toBeGreaterThan(1_200);
  });

  it('gets connections again when its cluster lists it again', async () => {
    const { silent, other, socket, reconnect } = await freezeDuringFetch();
    other.listed = [other];
    await once(socket, 'error');
    other.listed = [silent, other];
    await expect(reconnect()).rejects.toMatchObject({ code: 'ECONNREFUSED' });
    await vi.waitFor(reconnect, 10_000);
  });

  it('gets connections again when it answers the first probe late, and more time for its next silence', async () => {
    const { silent, other, socket, reconnect } = await freezeDuringFetch({ usesSasl: true });
    await once(socket, 'error');
    while (silent.held.length < 3) await once(silent.server, 'probe');
    silent.held[0]!();
    const next = await vi.waitFor(reconnect, 10_000);
    next.write(FETCH);
    expect((await survivesProbes(other.server, next)).size).toBe(4);
  });
});

describe('createSocketFactory', () => {
  it.each([
    ['answers them on one connection', FETCH, (probe: Socket) => probe.write(RESPONSE), 1],
    ['closes their connections', FETCH, (probe: Socket) => probe.destroy(), 4],
    ['throttles them', FETCH, (probe: Socket) => probe.write(frame(0, 0, 9, 0)), 4],
    ['wants a login', requestOf(ApiKey.SaslHandshake), (probe: Socket) => probe.write(RESPONSE), 4],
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
    const { silent, other, socket: busy, reconnect } = await freezeDuringFetch();
    const idle = await reconnect();
    other.listed = [other];
    // Only one of two pipelined requests is answered.
    busy.write(requestOf(ApiKey.Heartbeat));
    await once(silent.server, 'probe');
    silent.held[0]!();
    const errors = await Promise.all([once(busy, 'error'), once(idle, 'error')]);
    expect(errors.flat()).toMatchObject([{ code: 'ETIMEDOUT' }, { code: 'ETIMEDOUT' }]);
    await expect(reconnect()).rejects.toThrow(`Broker 127.0.0.1:${silent.port} did not respond for 200 ms`);
    silent.isFrozen = false;
    const [probe] = await once(silent.server, 'probe');
    await once(probe, 'close');
    expect((await reconnect()).readyState).toBe('open');
  });

  it.each([
    ['localhost', {}, 'localhost'],
    ['127.0.0.1', {}, false],
    ['localhost', { servername: 'broker.test' }, 'broker.test'],
  ])('names the server over TLS as kafkajs does, also in probes: %s %j', async (host, options, servername) => {
    const authority = await TestAuthority.create();
    const pem = await authority.keyStoreOf('broker', ['localhost', '127.0.0.1', 'broker.test']);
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

it('FrameCounter counts complete frames however the stream is split', async () => {
  const sizes = fc.array(fc.nat(600), { minLength: 1 });
  await fc.assert(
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
