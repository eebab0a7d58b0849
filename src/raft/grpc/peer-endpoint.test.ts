/** The Raft port as other programs see it. The client is Node's own HTTP/2. */
import { once } from 'node:events';
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from 'node:net';
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BROKER_TLS } from '../../../test/fixtures/peer-certificates.ts';
import { issueCertificate } from '../../local/issue-certificate.ts';
import type { Timers } from '../../std/environment.ts';
import type { HostPort } from '../transport.ts';
import { CallConnection } from './call-connection.ts';
import type { ChannelStream } from './channel-stream.ts';
import { HealthCheckRequestSchema } from './health_pb.ts';
import { LEAN_OPENING } from './http2/grpc-call.ts';
import { STATUS } from './http2/grpc-status.ts';
import { MessageReader } from './http2/message-reader.ts';
import { HelloRequestSchema, HelloResponseSchema } from './peer_pb.ts';
import { PeerEndpoint } from './peer-endpoint.ts';
import { connectToPeer, type PeerSecurity, type PeerTls, type Trusts } from './peer-security.ts';
import { decodeHelloResponse, encodeHelloRequest, HELLO_PATH, LINK_PATH } from './peer-service.ts';
import { ServerReflectionRequestSchema, ServerReflectionResponseSchema } from './reflection_pb.ts';

const timers: Timers = {
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  soon: (callback) => void setImmediate(callback),
};
const CHECK = '/grpc.health.v1.Health/Check';
const WATCH = '/grpc.health.v1.Health/Watch';
const [SERVING, NOT_SERVING, SERVICE_UNKNOWN] = ['0801', '0802', '0803'];
const HELLO = create(HelloRequestSchema, { targetBrokerId: 1 });

function endpointWith(security: PeerSecurity = {}): PeerEndpoint {
  const endpoint = new PeerEndpoint(security, timers);
  onTestFinished(() => endpoint.close());
  return endpoint;
}

async function listen(security: PeerSecurity = {}): Promise<{ endpoint: PeerEndpoint; address: HostPort }> {
  const endpoint = endpointWith(security);
  endpoint.onHello = () => create(HelloResponseSchema, { presence: { brokerId: 7 } });
  return { endpoint, address: { host: '127.0.0.1', port: await endpoint.listen({ host: '127.0.0.1', port: 0 }) } };
}

function sessionTo({ host, port }: HostPort): ClientHttp2Session {
  const session = connect(`http://${host}:${port}`).on('error', () => {});
  onTestFinished(() => session.destroy());
  return session;
}

function nextLink(endpoint: PeerEndpoint): Promise<ChannelStream> {
  return new Promise((resolve) => {
    endpoint.onLink = resolve;
  });
}

function endOf(stream: ChannelStream): Promise<string> {
  return new Promise((resolve) => {
    stream.onEnd = resolve;
  });
}

class RawCall {
  readonly stream: ClientHttp2Stream;
  readonly #messages: Buffer[] = [];
  readonly status: Promise<number>;

  constructor(session: ClientHttp2Session, path: string, headers: OutgoingHttpHeaders = {}) {
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      ...headers,
    });
    const reader = new MessageReader(2 ** 20, (message) => this.#messages.push(message));
    this.stream = stream.on('error', () => {}).on('data', (bytes: Buffer) => reader.read(bytes));
    this.status = new Promise((resolve) => {
      for (const event of ['response', 'trailers']) {
        stream.on(event, (fields) => 'grpc-status' in fields && resolve(Number(fields['grpc-status'])));
      }
    });
  }

  send(message: Uint8Array): this {
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(message.length, 1);
    this.stream.write(Buffer.concat([prefix, message]));
    return this;
  }

  async next(): Promise<Buffer> {
    while (this.#messages.length === 0) await once(this.stream, 'data');
    return this.#messages.shift()!;
  }

  async nextHex(): Promise<string> {
    return (await this.next()).toString('hex');
  }
}

function askHealth(session: ClientHttp2Session, path: string, service = ''): RawCall {
  const call = new RawCall(session, path);
  call.send(toBinary(HealthCheckRequestSchema, create(HealthCheckRequestSchema, { service }))).stream.end();
  return call;
}

/** The lean server allows one stream a connection and says so in its first frame; grpc-js allows many. */
async function isServedLean({ host, port }: HostPort, chunks: readonly Uint8Array[]): Promise<boolean> {
  const socket = connectTcp({ host, port, noDelay: true });
  onTestFinished(() => void socket.destroy());
  for (const chunk of chunks) {
    await new Promise((resolve) => socket.write(chunk, resolve));
    await new Promise((resolve) => setImmediate(resolve));
  }
  const [settings] = (await once(socket, 'data')) as [Buffer];
  return settings.includes(Buffer.from('000300000001', 'hex'));
}

describe('routing by the first bytes', () => {
  /** The first bytes that every released broker sends. */
  const RELEASED = Buffer.concat([
    Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
    Buffer.from('000012040000000000' + '000200000000' + '000401000000' + '000500ffffff', 'hex'),
  ]);

  it('keeps the 51 bytes of released brokers', () => {
    expect(RELEASED).toHaveLength(51);
    expect(LEAN_OPENING).toEqual(RELEASED);
  });

  it('gives exactly these bytes to the lean server, also if they arrive one by one', async () => {
    const { address } = await listen();
    const singly = (bytes: Buffer): Buffer[] => [...bytes].map((byte) => Buffer.of(byte));
    const other = Buffer.concat([RELEASED.subarray(0, 50), Buffer.of(0xfe)]);
    expect(await isServedLean(address, [RELEASED])).toBe(true);
    expect(await isServedLean(address, singly(RELEASED))).toBe(true);
    expect(await isServedLean(address, [other])).toBe(false);
    expect(await isServedLean(address, singly(other))).toBe(false);
  });

  it('dials the control streams and Hello with grpc-js, and the other streams on the lean path', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const dialsLean = async (dial: () => void): Promise<boolean> => {
      dial();
      const [socket] = (await once(server, 'connection')) as [Socket];
      const [first] = (await once(socket, 'data')) as [Buffer];
      socket.destroy();
      return first.subarray(0, RELEASED.length).equals(RELEASED);
    };
    const endpoint = endpointWith();
    const lean: number[] = [];
    for (let number = 0; number < 8; number++) {
      if (await dialsLean(() => endpoint.openStream(address, number))) lean.push(number);
    }
    expect(lean).toEqual([1, 2, 4, 5, 6, 7]);
    expect(await dialsLean(() => void endpoint.hello(address, HELLO, 5_000).catch(() => {}))).toBe(false);
  });
});

describe('the grpc-js server', () => {
  it('offers windows of 16 MiB, which takes a private field of grpc-js', async () => {
    const session = sessionTo((await listen()).address);
    await askHealth(session, CHECK).next();
    expect(session.remoteSettings.initialWindowSize).toBe(16 * 2 ** 20);
    expect(session.state.remoteWindowSize).toBeGreaterThan(16 * 2 ** 20 - 100);
  });

  it.each([LINK_PATH, HELLO_PATH, CHECK])('resets %s of a stranger in the middle of a large message', async (path) => {
    const { endpoint, address } = await listen();
    endpoint.onLink = () => {};
    const session = sessionTo(address);
    const { stream } = new RawCall(session, path);
    stream.write(Buffer.concat([Buffer.of(0, 0, 0x80, 0, 0), Buffer.alloc(70_000)]));
    await new Promise((resolve) => stream.once('close', resolve));
    expect(stream.rstCode).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    expect(await askHealth(session, CHECK).nextHex()).toBe(NOT_SERVING);
  });

  it('ends one call of a connection and keeps the others, whichever side ends it', async () => {
    const { endpoint, address } = await listen();
    const session = sessionTo(address);
    const open = async (): Promise<[RawCall, ChannelStream]> => [
      new RawCall(session, LINK_PATH),
      await nextLink(endpoint),
    ];
    const [[cancelled, first], [dropped, second], [kept, third]] = [await open(), await open(), await open()];
    cancelled.stream.close(constants.NGHTTP2_CANCEL);
    await endOf(first);
    second.destroy();
    expect(await dropped.status).toBe(STATUS.aborted);
    third.write([Uint8Array.of(42)]);
    expect((await kept.next()).subarray(0, 3)).toEqual(Buffer.of(0x0a, 1, 42));
  });

  it('ends a call at its deadline, and rejects other content types', async () => {
    const { endpoint, address } = await listen();
    endpoint.onLink = () => {};
    const session = sessionTo(address);
    expect(await new RawCall(session, LINK_PATH, { 'grpc-timeout': '10m' }).status).toBe(STATUS.deadlineExceeded);
    const [fields] = await once(new RawCall(session, LINK_PATH, { 'content-type': 'text/plain' }).stream, 'response');
    expect(fields[':status']).toBe(415);
  });
});

describe('health', () => {
  it('reports readiness for the empty name, and the peer service as always serving', async () => {
    const { endpoint, address } = await listen();
    const session = sessionTo(address);
    expect(await askHealth(session, CHECK).nextHex()).toBe(NOT_SERVING);
    expect(await askHealth(session, CHECK, 'flotilla.peer.v1.Peer').nextHex()).toBe(SERVING);
    endpoint.isReady = () => true;
    expect(await askHealth(session, CHECK).nextHex()).toBe(SERVING);
  });

  it('rejects an unknown service and a malformed request', async () => {
    const session = sessionTo((await listen()).address);
    expect(await askHealth(session, CHECK, 'other').status).toBe(STATUS.notFound);
    expect(await askHealth(session, WATCH, 'other').nextHex()).toBe(SERVICE_UNKNOWN);
    for (const path of [CHECK, WATCH]) {
      const call = new RawCall(session, path).send(Buffer.of(0x0a, 0x7f));
      call.stream.end();
      expect(await call.status).toBe(STATUS.internal);
    }
  });

  it('sends a watcher each change, and nothing in between', async () => {
    const { endpoint, address } = await listen();
    const answers = [false, false, true, true, false];
    endpoint.isReady = () => answers.shift() ?? false;
    const watch = askHealth(sessionTo(address), WATCH);
    const seen = [await watch.nextHex(), await watch.nextHex(), await watch.nextHex()];
    expect(seen).toEqual([NOT_SERVING, SERVING, NOT_SERVING]);
  });
});

describe.each(['v1', 'v1alpha'])('reflection %s', (version) => {
  type Request = NonNullable<MessageInitShape<typeof ServerReflectionRequestSchema>['messageRequest']>;
  const open = async (): Promise<RawCall> =>
    new RawCall(
      sessionTo((await listen()).address),
      `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
    );
  const ask = async (call: RawCall, messageRequest: Request) => {
    call.send(toBinary(ServerReflectionRequestSchema, create(ServerReflectionRequestSchema, { messageRequest })));
    return fromBinary(ServerReflectionResponseSchema, await call.next()).messageResponse;
  };
  /** The package of the file that was found, or the error code. */
  const find = async (call: RawCall, request: Request): Promise<string | number | undefined> => {
    const response = await ask(call, request);
    if (response.case === 'errorResponse') return response.value.errorCode;
    if (response.case !== 'fileDescriptorResponse') return undefined;
    return fromBinary(FileDescriptorProtoSchema, response.value.fileDescriptorProto[0]!).package;
  };

  it('lists the services', async () => {
    const call = await open();
    expect((await ask(call, { case: 'listServices', value: '' })).value).toMatchObject({
      service: [
        { name: 'flotilla.peer.v1.Peer' },
        { name: 'grpc.health.v1.Health' },
        { name: 'grpc.reflection.v1.ServerReflection' },
        { name: 'grpc.reflection.v1alpha.ServerReflection' },
      ],
    });
    call.stream.end();
    expect(await call.status).toBe(STATUS.ok);
  });

  it('finds the file of a service, method, message, field or file name', async () => {
    const call = await open();
    for (const [value, expected] of [
      ['flotilla.peer.v1.Peer', 'flotilla.peer.v1'],
      ['flotilla.peer.v1.Peer.Link', 'flotilla.peer.v1'],
      ['flotilla.peer.v1.Frame.checksum', 'flotilla.peer.v1'],
      ['grpc.health.v1.HealthCheckRequest', 'grpc.health.v1'],
      ['grpc.reflection.v1alpha.ServerReflection', 'grpc.reflection.v1alpha'],
      ['flotilla.peer.v1.Peer.Other', STATUS.notFound],
    ] as const) {
      expect(await find(call, { case: 'fileContainingSymbol', value })).toBe(expected);
    }
    expect(await find(call, { case: 'fileByFilename', value: 'health.proto' })).toBe('grpc.health.v1');
    expect(await find(call, { case: 'fileByFilename', value: 'other.proto' })).toBe(STATUS.notFound);
    expect(await find(call, { case: undefined })).toBe(STATUS.invalidArgument);
    expect(await call.send(Buffer.of(0x0a, 0x7f)).status).toBe(STATUS.internal);
  });
});

describe('with mutual TLS', async () => {
  const span = { validFromMs: Date.now() - 1e6, validToMs: Date.now() + 1e9 };
  const ca = await issueCertificate({ subject: [['CN', 'CA']], ...span });
  const tlsOf = async (host: string): Promise<PeerTls> => {
    const { certificate, key } = await issueCertificate({
      subject: [['CN', host]],
      hosts: [host],
      issuer: ca,
      ...span,
    });
    return { ca: Buffer.from(ca.certificate), cert: Buffer.from(certificate), key: Buffer.from(key) };
  };
  const helloOfOlderBroker = (address: HostPort, security: PeerSecurity): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const connection = new CallConnection((onread) => connectToPeer(address, security, onread), timers);
      onTestFinished(() => connection.destroy());
      connection.onMessage = (message) => resolve(decodeHelloResponse(message).presence?.brokerId);
      connection.onEnd = ({ details }) => reject(new Error(details));
      connection.call({ path: HELLO_PATH, scheme: 'https', authority: 'peer' });
      connection.send([encodeHelloRequest(HELLO)]);
    });
  const hello = async (address: HostPort, security: PeerSecurity): Promise<number | undefined> =>
    (await endpointWith(security).hello(address, HELLO, 10_000)).presence?.brokerId;

  it.each([
    ['grpc-js', hello],
    ['the lean path', helloOfOlderBroker],
  ])('answers Hello over %s only for the certificate of a known broker', async (_, ask) => {
    const { address } = await listen({ tls: await tlsOf('127.0.0.1'), brokerHosts: ['broker.example'] });
    expect(await ask(address, { tls: await tlsOf('broker.example') })).toBe(7);
    await expect(ask(address, { tls: await tlsOf('app.example') })).rejects.toThrow(
      /certificate matches no known broker/,
    );
  });

  it('checks the name in the certificate of the server, and says that TLS was the reason', async () => {
    const { address } = await listen({ tls: await tlsOf('localhost'), brokerHosts: ['broker.example'] });
    const security = { tls: await tlsOf('broker.example') };
    expect(await hello({ ...address, host: 'localhost' }, security)).toBe(7);
    await expect(hello(address, security)).rejects.toThrow(/^TLS: .*127\.0\.0\.1/);
    const check = new Promise((resolve) => endpointWith(security).check(address, 10_000, resolve));
    expect(await check).toBe('listening');
  });

  it.each(['dialer', 'acceptor'])('drops a control stream when the %s no longer trusts the other', async (side) => {
    let changeTrust: (trusts: Trusts) => void = () => {};
    const watching: PeerSecurity = {
      tls: BROKER_TLS,
      watchTrust: (onChange) => {
        changeTrust = onChange;
      },
    };
    const { endpoint, address } = await listen(side === 'acceptor' ? watching : { tls: BROKER_TLS });
    const dialed = endpointWith(side === 'dialer' ? watching : { tls: BROKER_TLS }).openStream(address, 0);
    const accepted = await nextLink(endpoint);
    expect([dialed.certificate, accepted.certificate]).not.toContain(undefined);
    changeTrust(() => true);
    dialed.write([Uint8Array.of(1)]);
    await new Promise((resolve) => {
      accepted.onFrame = resolve;
    });
    changeTrust(() => false);
    await Promise.all([endOf(dialed), endOf(accepted)]);
  });
});
