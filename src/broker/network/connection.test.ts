import * as fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { decodeCorrelationId, decodeResponse, encodeRequest } from '../../kafka-protocol/headers.ts';
import { apiVersionsApi } from '../../kafka-protocol/messages/api-versions.ts';
import { type InitProducerIdResponse, initProducerIdApi } from '../../kafka-protocol/messages/init-producer-id.ts';
import { type ProduceResponse, produceApi } from '../../kafka-protocol/messages/produce.ts';
import { saslAuthenticateApi } from '../../kafka-protocol/messages/sasl-authenticate.ts';
import { saslHandshakeApi } from '../../kafka-protocol/messages/sasl-handshake.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import type { SILENT_LOG } from '../../std/log.ts';
import type { Socket, SocketHandlers } from '../../std/network.ts';
import { saslAuthenticateHandler, saslHandshakeHandler } from '../handlers/sasl.ts';
import { NO_AUTHORIZER } from '../security/authorizer.ts';
import { ClientQuotas } from '../security/client-quotas.ts';
import { plainExchange } from '../security/sasl/plain-exchange.ts';
import { RefusalDelays } from '../security/sasl/refusal-delays.ts';
import type { SaslServer } from '../security/sasl/sasl-session.ts';
import { ClientConnection, type ConnectionEnvironment, type ConnectionLimits } from './connection.ts';
import { defineHandler, HandlerTable, type RequestContext } from './dispatch.ts';
import { MemoryBudget } from './memory-budget.ts';
import { RateLimitedLog } from './rate-limited-log.ts';

class FakeSocket implements Socket {
  readonly remoteAddress = '10.0.0.1:5000';
  handlers: SocketHandlers = { data() {}, closed() {} };
  isPaused = false;
  state: 'open' | 'ended' | 'destroyed' = 'open';
  readonly sent: Buffer[] = [];
  readonly unread: (() => void)[] = [];
  /** False: the client does not read. */
  reads = true;

  write(pieces: readonly Uint8Array[], written: () => void): void {
    this.sent.push(Buffer.concat(pieces));
    if (this.reads) written();
    else this.unread.push(written);
  }
  pause(): void {
    this.isPaused = true;
  }
  resume(): void {
    this.isPaused = false;
  }
  end(): void {
    this.state = 'ended';
  }
  destroy(): void {
    this.state = 'destroyed';
  }
  correlationIds(): number[] {
    return this.sent.map((frame) => decodeCorrelationId(frame.subarray(4)));
  }
}

const LIMITS: ConnectionLimits = {
  frameBytesMax: 10_000,
  inFlightRequestsMax: 3,
  inFlightBytesMax: 5_000,
  bufferedResponseBytesMax: 100,
  idleMs: 1_000,
};

/** Produce and InitProducerId handlers whose responses the test controls. */
function setUp(
  limits: Partial<ConnectionLimits> = {},
  requestMemoryBytes = 100_000,
  passwords?: ReadonlyMap<string, string>,
) {
  const handed: {
    correlationMark: string | null;
    context: RequestContext;
    answer: (response?: ProduceResponse) => void;
    fail: (error: Error) => void;
  }[] = [];
  const inits: { answer: () => void }[] = [];
  const table = new HandlerTable([
    defineHandler({
      access: [],
      api: produceApi,
      isPipelined: true,
      handle: (request, context) =>
        new Promise((resolve, reject) => {
          handed.push({ correlationMark: context.clientId, context, answer: (r) => resolve(r), fail: reject });
          expect(request.acks).toBe(1);
        }),
    }),
    defineHandler({
      access: [],
      api: initProducerIdApi,
      handle: () =>
        new Promise<InitProducerIdResponse>((resolve) =>
          inits.push({ answer: () => resolve({ errorCode: 0, producerId: 7, producerEpoch: 0 }) }),
        ),
    }),
    saslHandshakeHandler,
    saslAuthenticateHandler,
    defineHandler({ api: apiVersionsApi, access: [], handle: () => ({ errorCode: 0, apiKeys: [] }) }),
  ]);
  const lines: string[] = [];
  const log: typeof SILENT_LOG = {
    debug() {},
    info() {},
    warn: (fields, message) => lines.push(`${message} ${JSON.stringify(fields)}`),
    error() {},
  };
  const clock = { now: 0, monotonicMs: () => clock.now, wallMs: () => clock.now };
  const failures: unknown[] = [];
  let closedCount = 0;
  const sasl: SaslServer = {
    listener: 'PLAINTEXT',
    mechanisms: new Map([
      ['PLAIN', () => plainExchange({ passwordOf: (user) => passwords!.get(user), key: new Uint8Array(32) })],
    ]),
    sessionMsMax: 0,
    requestBytesMax: 1_024,
    clock,
    refusals: new RefusalDelays({ clock, timers: new SimulatedTime(), firstMs: 0 }),
    observer: { loggedIn() {}, refused() {}, sessionEnded() {} },
  };
  const environment: ConnectionEnvironment = {
    sasl: passwords && sasl,
    handlers: table,
    listener: 'PLAINTEXT',
    requestMemory: new MemoryBudget(requestMemoryBytes),
    responseMemory: new MemoryBudget(1_000_000),
    limits: { ...LIMITS, ...limits },
    clock,
    log: new RateLimitedLog(log, clock),
    timers: new SimulatedTime(),
    quotas: new ClientQuotas({ quotas: () => new Map<string, never>(), clock, burstMs: 10_000 }),
    authorizer: NO_AUTHORIZER,
    onDenied: () => undefined,
    observer: { answered() {}, sent() {}, connectionOpened() {}, connectionClosed() {}, connectionRefused() {} },
    onFailure: (error) => failures.push(error),
  };
  const connect = () => {
    const socket = new FakeSocket();
    const connection = new ClientConnection(1, socket, environment, () => closedCount++);
    return { socket, connection };
  };
  const { socket, connection } = connect();
  return {
    socket,
    connection,
    connect,
    environment,
    handed,
    inits,
    lines,
    clock,
    failures,
    closedCount: () => closedCount,
  };
}

const produceFrame = (correlationId: number, recordBytes = 10) =>
  Buffer.concat(
    encodeRequest(
      produceApi,
      3,
      { correlationId, clientId: `c${correlationId}` },
      {
        acks: 1,
        timeoutMs: 1,
        topicData: [{ name: 't', partitionData: [{ index: 0, records: new Uint8Array(recordBytes) }] }],
      },
    ),
  );
const initFrame = (correlationId: number) =>
  Buffer.concat(
    encodeRequest(
      initProducerIdApi,
      0,
      { correlationId, clientId: null },
      { transactionalId: null, transactionTimeoutMs: 1 },
    ),
  );
const PRODUCED: ProduceResponse = { responses: [] };
const settle = () => new Promise<void>((resolve) => setImmediate(resolve));

let it: ReturnType<typeof setUp>;
beforeEach(() => {
  it = setUp();
});

describe('ClientConnection', () => {
  test('dispatches pipelined requests at once and responds in order, whichever finishes first', async () => {
    it.socket.handlers.data(Buffer.concat([produceFrame(1), produceFrame(2), produceFrame(3)]));
    expect(it.handed.map((request) => request.correlationMark)).toEqual(['c1', 'c2', 'c3']);
    it.handed[2]!.answer(PRODUCED);
    it.handed[0]!.answer(PRODUCED);
    await settle();
    expect(it.socket.correlationIds()).toEqual([1]);
    it.handed[1]!.answer(PRODUCED);
    await settle();
    expect(it.socket.correlationIds()).toEqual([1, 2, 3]);
  });

  test('makes a non-pipelined request wait for earlier responses, and later requests wait for it', async () => {
    it.socket.handlers.data(Buffer.concat([produceFrame(1), initFrame(2), produceFrame(3)]));
    expect([it.handed.length, it.inits.length]).toEqual([1, 0]);
    it.handed[0]!.answer(PRODUCED);
    await settle();
    expect([it.handed.length, it.inits.length]).toEqual([1, 1]);
    it.inits[0]!.answer();
    await settle();
    expect(it.handed.length).toBe(2);
    it.handed[1]!.answer(PRODUCED);
    await settle();
    expect(it.socket.correlationIds()).toEqual([1, 2, 3]);
  });

  test('serves requests that arrive byte by byte', async () => {
    for (const byte of initFrame(9)) it.socket.handlers.data(Uint8Array.of(byte));
    it.inits[0]!.answer();
    await settle();
    expect(it.socket.correlationIds()).toEqual([9]);
    expect(it.environment.requestMemory.usedBytes).toBe(0);
  });

  test('stops reading at the limit of requests in flight and resumes below it', async () => {
    it.socket.handlers.data(Buffer.concat([1, 2, 3, 4, 5].map((id) => produceFrame(id))));
    expect(it.handed.length).toBe(3);
    expect(it.socket.isPaused).toBe(true);
    it.handed[0]!.answer(PRODUCED);
    it.handed[1]!.answer(PRODUCED);
    await settle();
    expect(it.handed.length).toBe(5);
    expect(it.socket.isPaused).toBe(false);
  });

  test('stops at the limit of bytes in flight, but serves a larger request alone', async () => {
    it.socket.handlers.data(Buffer.concat([produceFrame(1, 6_000), produceFrame(2)]));
    expect(it.handed.length).toBe(1);
    it.handed[0]!.answer(PRODUCED);
    await settle();
    expect(it.handed.length).toBe(2);
  });

  test('completes one request at a time when incomplete requests hold all the memory', async () => {
    const { connect, handed, environment } = setUp({}, 100);
    const sockets = [1, 2, 3].map(() => connect().socket);
    const reading = () => sockets.map(({ isPaused }) => !isPaused);
    const frame = produceFrame(1, 1_000);
    for (const { handlers } of sockets) handlers.data(frame.subarray(0, 500));
    expect(reading()).toEqual([true, false, false]);
    sockets[0]!.handlers.data(Buffer.concat([frame.subarray(500), frame.subarray(0, 10)]));
    expect(reading()).toEqual([false, false, false]);
    handed[0]!.answer(PRODUCED);
    await settle();
    expect(reading()).toEqual([false, true, false]);
    sockets[1]!.handlers.closed();
    expect([reading()[0], reading()[2]]).toEqual([false, true]);
    expect(environment.requestMemory.usedBytes).toBe(510);
  });

  test('does not serve a client that does not read its responses', async () => {
    it.socket.reads = false;
    for (let id = 1; id <= 8; id++) {
      it.socket.handlers.data(initFrame(id));
      it.inits.at(-1)?.answer();
      await settle();
    }
    const answered = it.socket.sent.length;
    expect(answered).toBeGreaterThan(2);
    expect(answered).toBeLessThan(8);
    expect(it.socket.isPaused).toBe(true);
    it.socket.reads = true;
    for (const written of it.socket.unread.splice(0)) written();
    for (let round = 0; round < 8; round++) {
      it.inits.at(-1)?.answer();
      await settle();
    }
    expect(it.socket.sent.length).toBe(8);
    expect(it.socket.isPaused).toBe(false);
    expect(it.environment.responseMemory.usedBytes).toBe(0);
  });

  test('pauses while request memory is exhausted, but admits a small request from another client', () => {
    it = setUp({ inFlightBytesMax: 10_000 }, 4_000);
    it.socket.handlers.data(produceFrame(1, 5_000));
    expect(it.handed.length).toBe(1);
    expect(it.socket.isPaused).toBe(true);
    const other = it.connect();
    other.socket.handlers.data(produceFrame(2));
    expect(it.handed.length).toBe(2);
    expect(other.socket.isPaused).toBe(true);
    it.handed[0]!.answer(PRODUCED);
    return settle().then(() => {
      expect(it.socket.isPaused).toBe(false);
      expect(other.socket.isPaused).toBe(false);
    });
  });

  test('answers an unknown version of ApiVersions in version 0 with the range that is served', () => {
    const frame = Buffer.from([0, 0, 0, 9, 0, 18, 0, 99, 0, 0, 0, 5, 0xff]);
    it.socket.handlers.data(frame);
    expect(it.socket.state).toBe('open');
    const { correlationId, body } = decodeResponse(apiVersionsApi, 0, it.socket.sent[0]!.subarray(4));
    expect(correlationId).toBe(5);
    expect(body.errorCode).toBe(35);
    expect(body.apiKeys).toEqual([{ apiKey: 18, minVersion: 0, maxVersion: 5 }]);
    expect(it.environment.requestMemory.usedBytes).toBe(0);
  });

  test.each([
    ['an unknown API', Buffer.from([0, 0, 0, 8, 0x7f, 0, 0, 0, 0, 0, 0, 1]), /API 32512\) version 0 is not supported/],
    ['a version that is not served', Buffer.from([0, 0, 0, 8, 0, 0, 0, 2, 0, 0, 0, 1]), /Produce \(API 0\) version 2/],
    ['a frame without a header', Buffer.from([0, 0, 0, 1, 0]), /Closing/],
    ['a negative size', Buffer.from([0xff, 0xff, 0xff, 0xff]), /Frame size -1 is not/],
    ['a frame above the limit', Buffer.from([0, 0, 0x40, 0]), /Frame size 16384 is not/],
    ['a truncated body', Buffer.concat([Buffer.from([0, 0, 0, 12]), produceFrame(1).subarray(4, 16)]), /Produce v3/],
    ['a TLS hello', Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]), /is using TLS/],
    ['an HTTP request', Buffer.from('GET /metrics HTTP/1.1\r\n\r\n'), /is using HTTP/],
  ])('closes on %s, logging one line and releasing all memory', (_, bytes, line) => {
    it.socket.handlers.data(bytes);
    expect(it.socket.state).toBe('destroyed');
    expect(it.lines).toEqual([expect.stringMatching(line)]);
    expect(it.environment.requestMemory.usedBytes).toBe(0);
    expect(it.failures).toEqual([]);
    expect(it.closedCount()).toBe(1);
  });

  test('notifies waiting requests of a disconnect, and releases their memory when they end', async () => {
    it.socket.handlers.data(Buffer.concat([produceFrame(1), produceFrame(2).subarray(0, 20)]));
    let told = false;
    it.handed[0]!.context.onClosed(() => {
      told = true;
    });
    it.socket.handlers.closed();
    expect(told).toBe(true);
    expect(it.handed[0]!.context.isClosed).toBe(true);
    it.handed[0]!.answer(PRODUCED);
    await settle();
    expect(it.socket.sent).toEqual([]);
    expect(it.environment.requestMemory.usedBytes).toBe(0);
    expect(it.closedCount()).toBe(1);
  });

  test('dispatches only the Produce requests that arrived before a disconnect', async () => {
    it.socket.handlers.data(Buffer.concat([...[1, 2, 3, 4].map((id) => produceFrame(id)), initFrame(5)]));
    it.socket.handlers.data(Buffer.concat([produceFrame(6), produceFrame(7).subarray(0, 20)]));
    it.socket.handlers.closed();
    expect([it.handed.length, it.closedCount()]).toEqual([3, 0]);
    for (let request = 0; request < 5; request++) {
      it.handed[request]!.answer(undefined);
      await settle();
    }
    expect(it.handed.map((request) => request.correlationMark)).toEqual(['c1', 'c2', 'c3', 'c4', 'c6']);
    expect([it.inits.length, it.socket.sent.length, it.closedCount()]).toEqual([0, 0, 1]);
    expect(it.environment.requestMemory.usedBytes).toBe(0);
  });

  test.each([
    ['a request fails', (request: RequestContext) => request.closeConnection('because')],
    ['the broker has no more time', () => it.connection.destroy()],
  ])("drops a disconnected client's backlog when %s", async (_, end) => {
    it.socket.handlers.data(Buffer.concat([1, 2, 3, 4].map((id) => produceFrame(id))));
    it.socket.handlers.closed();
    end(it.handed[0]!.context);
    expect(it.closedCount()).toBe(1);
    for (const request of it.handed) request.answer(undefined);
    await settle();
    expect([it.handed.length, it.closedCount(), it.environment.requestMemory.usedBytes]).toEqual([3, 1, 0]);
  });

  test('reports a handler that fails as a broken invariant', async () => {
    it.socket.handlers.data(produceFrame(1));
    const error = new Error('broken');
    it.handed[0]!.fail(error);
    await settle();
    expect(it.failures).toEqual([error]);
  });

  test('closes when a handler finds the bytes inside of its request malformed', async () => {
    it.socket.handlers.data(produceFrame(1));
    it.handed[0]!.fail(new ProtocolError('bad batch'));
    await settle();
    expect([it.failures, it.socket.state, it.lines[0]]).toEqual([[], 'destroyed', expect.stringMatching(/bad batch/)]);
    expect(it.environment.requestMemory.usedBytes).toBe(0);
  });

  test('closes instead of answering when a handler says so', () => {
    it.socket.handlers.data(produceFrame(1));
    it.handed[0]!.context.closeConnection('because');
    expect(it.socket.state).toBe('destroyed');
    expect(it.lines[0]).toMatch(/because/);
  });

  test('is not idle while a request or response is pending', async () => {
    expect(it.connection.reasonToClose(900)).toBeUndefined();
    expect(it.connection.reasonToClose(1_001)).toMatch(/idle/);
    it.socket.handlers.data(initFrame(1));
    expect(it.connection.reasonToClose(1_001)).toBeUndefined();
    it.socket.reads = false;
    it.inits[0]!.answer();
    await settle();
    expect(it.connection.reasonToClose(1_001)).toBeUndefined();
    expect(it.connection.reasonToClose(70_000)).toMatch(/is not reading/);
  });

  test('stop() answers what is in flight, takes nothing more, and closes', async () => {
    it.socket.handlers.data(produceFrame(1));
    it.connection.stop();
    it.socket.handlers.data(produceFrame(2));
    expect(it.handed.length).toBe(1);
    expect(it.socket.state).toBe('open');
    it.handed[0]!.answer(PRODUCED);
    await settle();
    expect(it.socket.correlationIds()).toEqual([1]);
    expect(it.socket.state).toBe('ended');
  });

  test('drops queued requests only if one is arriving, and answers those in flight first', async () => {
    it.connection.resendsSafely = true;
    it.socket.handlers.data(produceFrame(1));
    it.connection.dropQueuedRequests();
    it.socket.handlers.data(Buffer.concat([produceFrame(2), produceFrame(3).subarray(0, 20)]));
    it.connection.dropQueuedRequests();
    const time = it.environment.timers as SimulatedTime;
    await time.runFor(5_000);
    for (const { answer } of it.handed) answer(PRODUCED);
    await settle();
    expect(it.socket.correlationIds()).toEqual([1, 2]);
    expect(it.socket.state).toBe('ended');
    await time.runFor(5_000);
    expect(it.socket.state).toBe('destroyed');
    expect(it.environment.requestMemory.usedBytes).toBe(0);
  });
});

describe('ClientConnection on a SASL listener', () => {
  const frame = (bytes: Uint8Array) => {
    const size = Buffer.alloc(4);
    size.writeInt32BE(bytes.length);
    return Buffer.concat([size, bytes]);
  };
  const handshake = (version: number) =>
    Buffer.concat(
      encodeRequest(saslHandshakeApi, version, { correlationId: 1, clientId: null }, { mechanism: 'PLAIN' }),
    );
  const authenticate = (token: string) =>
    Buffer.concat(
      encodeRequest(saslAuthenticateApi, 2, { correlationId: 2, clientId: null }, { authBytes: Buffer.from(token) }),
    );

  beforeEach(() => {
    it = setUp({}, 100_000, new Map([['alice', 'secret']]));
  });

  test('serves an authenticated client under its principal', async () => {
    it.socket.handlers.data(Buffer.concat([handshake(1), authenticate('\0alice\0secret')]));
    await settle();
    expect(it.connection.isAuthenticated).toBe(true);
    it.socket.handlers.data(produceFrame(3, 5_000));
    expect(it.handed[0]!.context.principal).toBe('User:alice');
  });

  test('names a client that sends nothing after authenticating', async () => {
    it.connection.onIdentified = () => undefined;
    const header = { correlationId: 2, clientId: 'web-7' };
    const login = encodeRequest(saslAuthenticateApi, 2, header, { authBytes: Buffer.from('\0alice\0secret') });
    it.socket.handlers.data(Buffer.concat([handshake(1), ...login]));
    await settle();
    expect(it.connection.holder).toBe('client web-* of User:alice');
  });

  test('exchanges raw tokens after SaslHandshake v0', async () => {
    it.socket.handlers.data(Buffer.concat([handshake(0), frame(Buffer.from('\0alice\0secret'))]));
    await settle();
    expect(it.socket.sent[1]).toEqual(Buffer.alloc(4));
    expect(it.connection.principal).toBe('User:alice');
    it.socket.handlers.data(initFrame(5));
    expect(it.inits.length).toBe(1);
  });

  test('reports a failed authentication, then closes', async () => {
    it.socket.handlers.data(Buffer.concat([handshake(1), authenticate('\0alice\0wrong'), produceFrame(3)]));
    await settle();
    expect(decodeResponse(saslAuthenticateApi, 2, it.socket.sent[1]!.subarray(4)).body.errorCode).toBe(58);
    expect([it.socket.state, it.handed.length, it.connection.isAuthenticated]).toEqual(['ended', 0, false]);
  });

  test.each([
    ['other requests', produceFrame(1), /Unexpected Produce/],
    ['large ones', Buffer.from([0, 0, 4, 1]), /Frame size 1025 is not/],
    ['tokens without a handshake', authenticate('\0alice\0secret'), /SaslAuthenticate/],
  ])('accepts no %s before authentication', (_, bytes, line) => {
    it.socket.handlers.data(bytes);
    expect([it.socket.state, it.handed.length]).toEqual(['destroyed', 0]);
    expect(it.lines).toEqual([expect.stringMatching(line)]);
    expect(it.environment.requestMemory.usedBytes).toBe(0);
  });

  test('never authenticates corrupted requests', async () => {
    const right = Buffer.concat([handshake(1), authenticate('\0alice\0secret')]);
    const change = fc.record({ at: fc.nat(), byte: fc.integer({ min: 0, max: 255 }) });
    await fc.assert(
      fc.property(fc.array(change, { minLength: 1, maxLength: 4 }), async (changes) => {
        const damaged = Buffer.from(right);
        for (const { at, byte } of changes) damaged[at % damaged.length] = byte;
        const { socket, connection } = it.connect();
        socket.handlers.data(damaged);
        await settle();
        const isSameToken = damaged.includes('\0alice\0secret');
        expect(connection.isAuthenticated && !isSameToken).toBe(false);
        connection.destroy();
      }),
      { numRuns: 1_000 },
    );
    expect([it.failures, it.handed, it.environment.requestMemory.usedBytes]).toEqual([[], [], 0]);
  });
});

describe('RateLimitedLog', () => {
  test('writes a few lines per second and then counts', () => {
    for (let line = 0; line < 20; line++) it.environment.log.warn({}, 'line');
    expect(it.lines.length).toBe(5);
    it.clock.now = 2_000;
    it.environment.log.warn({}, 'line');
    expect(it.lines.slice(5)).toEqual(['Similar log lines were suppressed {"count":15}', 'line {}']);
  });
});
