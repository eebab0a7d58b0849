import { describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { decodeResponse, encodeRequest } from '../../kafka-protocol/headers.ts';
import { fetchApi } from '../../kafka-protocol/messages/fetch.ts';
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { SILENT_LOG } from '../../std/log.ts';
import type { Socket, SocketHandlers } from '../../std/network.ts';
import { NO_AUTHORIZER } from '../security/authorizer.ts';
import { type ClientQuota, quotaKey } from '../security/client-quota.ts';
import { ClientQuotas } from '../security/client-quotas.ts';
import { ClientConnection, type ConnectionEnvironment } from './connection.ts';
import { defineHandler, HandlerTable } from './dispatch.ts';
import { MemoryBudget } from './memory-budget.ts';
import { RateLimitedLog } from './rate-limited-log.ts';

const FETCHED_BYTES = 5_000;

class FakeSocket implements Socket {
  readonly remoteAddress = '10.0.0.1:5000';
  handlers: SocketHandlers = { data() {}, closed() {} };
  isPaused = false;
  readonly answers: Buffer[] = [];
  write(pieces: readonly Uint8Array[], written: () => void): void {
    this.answers.push(Buffer.concat(pieces).subarray(4));
    written();
  }
  pause(): void {
    this.isPaused = true;
  }
  resume(): void {
    this.isPaused = false;
  }
  end(): void {}
  destroy(): void {}
}

/** Handlers that respond at once, each using `handlingMs` of event loop time. */
function setUp(limits: ClientQuota['limits'], handlingMs = 0, committed?: Promise<void>) {
  const time = new SimulatedTime();
  let spentMs = 0;
  const clock = { monotonicMs: () => time.monotonicMs() + spentMs, wallMs: () => 0 };
  const quota: ClientQuota = { entity: [['user', null]], limits };
  const quotas = new Map(limits.length === 0 ? [] : [[quotaKey(quota.entity), quota]]);
  const handled: number[] = [];
  const note = (): void => {
    handled.push(time.monotonicMs());
    spentMs += handlingMs;
  };
  const records = [new Uint8Array(FETCHED_BYTES)];
  const environment: ConnectionEnvironment = {
    handlers: new HandlerTable([
      defineHandler({
        api: produceApi,
        access: [],
        isPipelined: true,
        handle: ({ acks }) => {
          note();
          if (committed !== undefined) return committed.then(() => ({ responses: [] }));
          return acks === 0 ? undefined : { responses: [] };
        },
      }),
      defineHandler({
        api: fetchApi,
        access: [],
        handle: () => {
          note();
          const partition = { partitionIndex: 0, errorCode: 0, highWatermark: 0, abortedTransactions: null, records };
          return { errorCode: 0, sessionId: 7, responses: [{ topic: 't', partitions: [partition] }] };
        },
      }),
    ]),
    listener: 'PLAINTEXT',
    requestMemory: new MemoryBudget(1_000_000),
    responseMemory: new MemoryBudget(1_000_000),
    limits: {
      frameBytesMax: 100_000,
      inFlightRequestsMax: 5,
      inFlightBytesMax: 1_000_000,
      bufferedResponseBytesMax: 1_000_000,
      idleMs: 1_000,
    },
    clock,
    timers: time,
    quotas: new ClientQuotas({ quotas: () => quotas, clock, burstMs: 10_000 }),
    log: new RateLimitedLog(SILENT_LOG, time),
    authorizer: NO_AUTHORIZER,
    onDenied: () => undefined,
    observer: { answered() {}, sent() {}, connectionOpened() {}, connectionClosed() {}, connectionRefused() {} },
    onFailure: (error) => {
      throw error;
    },
  };
  const connect = () => {
    const socket = new FakeSocket();
    return { socket, connection: new ClientConnection(1, socket, environment, () => undefined) };
  };
  return { time, handled, connect, environment };
}

let correlationId = 0;

function produce(socket: FakeSocket, sizeBytes: number, acks = -1): void {
  const partition = { index: 0, records: new Uint8Array(sizeBytes) };
  const body = { transactionalId: null, acks, timeoutMs: 0, topicData: [{ name: 't', partitionData: [partition] }] };
  const header = { correlationId: correlationId++, clientId: 'c' };
  socket.handlers.data(Buffer.concat(encodeRequest(produceApi, 9, header, body)));
}

function fetch(socket: FakeSocket): void {
  const body = { maxWaitMs: 0, minBytes: 0, maxBytes: 1, isolationLevel: 0, topics: [] };
  const header = { correlationId: correlationId++, clientId: 'c' };
  const request = { replicaId: -1, sessionId: 0, sessionEpoch: -1, forgottenTopicsData: [], ...body };
  socket.handlers.data(Buffer.concat(encodeRequest(fetchApi, 11, header, request)));
}

describe('a client above its quota', () => {
  test('gets an immediate response with a throttle time, and is muted for that long', async () => {
    const { time, handled, connect } = setUp([['producer_byte_rate', 1_000]]);
    const { socket, connection } = connect();
    produce(socket, 20_000);
    const [first] = socket.answers.map((answer) => decodeResponse(produceApi, 9, answer).body);
    const waitMs = first!.throttleTimeMs;
    expect(waitMs).toBeGreaterThan(9_000);
    expect(socket.isPaused).toBe(true);
    // Requests already in transit wait too.
    produce(socket, 10);
    produce(socket, 10);
    await time.runFor(waitMs - 10);
    expect(handled).toHaveLength(1);
    expect(connection.reasonToClose(time.monotonicMs())).toBeUndefined();
    await time.runFor(100);
    expect([handled.length, socket.answers.length, socket.isPaused]).toEqual([3, 3, false]);
  });

  test('is muted before the requests that exceeded the quota are committed', () => {
    const { handled, connect } = setUp([['producer_byte_rate', 1_000]], 0, new Promise(() => {}));
    const { socket } = connect();
    for (let sent = 0; sent < 4; sent++) produce(socket, 6_000);
    expect([handled.length, socket.isPaused]).toEqual([2, true]);
  });

  test('still has the requests served that it sent before closing', () => {
    const { handled, connect } = setUp([['producer_byte_rate', 1_000]]);
    const { socket } = connect();
    for (const size of [20_000, 10, 10]) produce(socket, size, 0);
    expect(handled).toHaveLength(1);
    socket.handlers.closed();
    expect(handled).toHaveLength(3);
  });

  test('gets a response that is larger than its quota, and its other connections an empty one', async () => {
    const { time, connect } = setUp([['consumer_byte_rate', 100]]);
    const [{ socket: one }, { socket: other, connection }] = [connect(), connect()];
    const bodies = (socket: FakeSocket) => socket.answers.map((answer) => decodeResponse(fetchApi, 11, answer).body);
    fetch(one);
    fetch(other);
    expect(bodies(one)).toMatchObject([{ responses: [{ topic: 't' }], throttleTimeMs: expect.any(Number) }]);
    expect(bodies(other)).toMatchObject([{ responses: [], errorCode: 0, sessionId: 7 }]);
    expect(connection.withheldResponses).toBe(1);
    const { throttleTimeMs } = bodies(other)[0]!;
    expect(throttleTimeMs).toBeGreaterThan(10_000);
    await time.runFor(throttleTimeMs + 1);
    fetch(other);
    expect(bodies(other)[1]).toMatchObject({ responses: [{ topic: 't' }] });
  });

  test('is throttled for at most a second by the request quota', () => {
    const { connect } = setUp([['request_percentage', 1]], 500);
    const { socket } = connect();
    produce(socket, 10);
    expect(decodeResponse(produceApi, 9, socket.answers[0]!).body.throttleTimeMs).toBe(1000);
  });

  test('is not throttled when no quotas are set', () => {
    const { handled, connect } = setUp([]);
    const { socket } = connect();
    for (let i = 0; i < 20; i++) produce(socket, 20_000);
    expect(handled).toHaveLength(20);
    expect(decodeResponse(produceApi, 9, socket.answers[19]!).body.throttleTimeMs).toBe(0);
  });

  test('gets a throttle time capped to fit the response field', () => {
    const { connect } = setUp([['producer_byte_rate', 1]]);
    const sockets = Array.from({ length: 30 }, () => connect().socket);
    for (const socket of sockets) produce(socket, 90_000);
    expect(decodeResponse(produceApi, 9, sockets.at(-1)!.answers[0]!).body.throttleTimeMs).toBe(2 ** 31 - 1);
  });
});

test('requests that the broker holds are handled when it calls back', () => {
  const { handled, environment } = setUp([]);
  let resume: (() => void) | undefined;
  let isHeld = true;
  const holdsRequests = (retry: () => void): boolean => {
    resume = retry;
    return isHeld;
  };
  const socket = new FakeSocket();
  new ClientConnection(1, socket, { ...environment, holdsRequests }, () => undefined);
  produce(socket, 10);
  produce(socket, 10);
  expect([handled.length, socket.isPaused]).toEqual([0, true]);
  isHeld = false;
  resume!();
  expect([socket.answers.length, socket.isPaused]).toEqual([2, false]);
});
