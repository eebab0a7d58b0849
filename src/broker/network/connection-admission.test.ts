import { beforeEach, describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SILENT_LOG } from '../../std/log.ts';
import type { Socket, SocketHandlers } from '../../std/network.ts';
import {
  type AdmissionLimits,
  type AdmissionOptions,
  ConnectionAdmission,
  ListenerAdmission,
} from './connection-admission.ts';
import { RateLimitedLog } from './rate-limited-log.ts';

const LIMITS: AdmissionLimits = {
  connectionsMax: 1_000,
  reserve: 0,
  connectionsPerAddressMax: 1_000,
  addressLimits: new Map(),
  connectionsPerSecond: 1e9,
  handshakesPerSecond: 10,
  unauthenticatedMax: 1_000,
  authenticationMs: 5_000,
};
const DOOR = { name: 'SSL', isTls: true, connectionsMax: 1_000, connectionsPerSecond: 1e9 };

/** A client whose handshake lasts until the test finishes it. */
class FakeSocket implements Socket {
  readonly remoteAddress: string;
  handlers: SocketHandlers = { data() {}, closed() {} };
  state = 'connected';
  isPaused = false;
  finish: (failure?: string) => void = () => {};
  readonly secure: Socket['secure'];

  constructor(address: string, isTls = true) {
    this.remoteAddress = `${address}:1`;
    if (!isTls) return;
    this.secure = (done) => {
      this.state = 'securing';
      this.finish = (failure) => done(failure);
    };
  }

  write(): void {}
  pause(): void {
    this.isPaused = true;
  }
  resume(): void {
    this.isPaused = false;
  }
  end(): void {}
  destroy(): void {
    this.state = 'closed';
  }
}

let time: SimulatedTime;
let admission: ConnectionAdmission;
let door: ListenerAdmission;
/** The logged reasons. */
let reasons: object[];
/** Connections that are served but not yet authenticated. */
let served: Map<Socket, { isAuthenticated: boolean; received: number }>;

beforeEach(() => {
  time = new SimulatedTime();
  served = new Map();
  reasons = [];
});

function open(
  limits: Partial<AdmissionLimits> = {},
  options: Partial<AdmissionOptions> & { quotaWaitMs?: (host: string) => number } = {},
): void {
  admission = new ConnectionAdmission({
    limits: { ...LIMITS, ...limits },
    clock: time,
    timers: time,
    log: new RateLimitedLog({ ...SILENT_LOG, warn: (fields) => void reasons.push(fields) }, time),
    quotaWaitMs: options.quotaWaitMs ?? (() => 0),
    observer: { answered() {}, sent() {}, connectionOpened() {}, connectionClosed() {}, connectionRefused() {} },
  });
  door = new ListenerAdmission({ ...DOOR, ...options }, (visitor) => {
    const connection = {
      isAuthenticated: false,
      holder: 'a client',
      idleSinceMs: undefined,
      isTool: false,
      destroy: () => visitor.socket.destroy(),
      received: 0,
      data: (chunk: Uint8Array) => {
        connection.received += chunk.length;
      },
      closed: () => admission.leave(visitor),
      close: () => {
        visitor.socket.destroy();
        admission.leave(visitor);
      },
    };
    served.set(visitor.socket, connection);
    return connection;
  });
}

function arrive(address: string, isTls = true): FakeSocket {
  const socket = new FakeSocket(address, isTls);
  admission.arrive(socket, door);
  return socket;
}

const count = (sockets: readonly FakeSocket[], state: string) =>
  sockets.filter((socket) => socket.state === state).length;

describe('ConnectionAdmission', () => {
  test('limits the handshake rate, round-robin by address and newest first', async () => {
    open();
    const crowd = Array.from({ length: 40 }, () => arrive('10.0.0.1'));
    const single = arrive('10.0.0.2');
    expect(count(crowd, 'securing')).toBe(1);
    await time.runFor(250);
    expect([single.state, crowd[39]!.state, crowd[1]!.state]).toEqual(['securing', 'securing', 'connected']);
    await time.runFor(1_000);
    expect(count(crowd, 'securing')).toBeGreaterThanOrEqual(11);
    expect(count(crowd, 'securing')).toBeLessThanOrEqual(13);
    await time.runFor(4_000);
    expect(count(crowd, 'connected')).toBe(0);
  });

  test('closes clients that exceed the timeout for handshake plus authentication, and no others', async () => {
    open({ handshakesPerSecond: 1_000 });
    const [slow, late, done] = [arrive('a'), arrive('b'), arrive('c')];
    await time.runFor(3_000);
    late.finish();
    done.finish();
    served.get(done)!.isAuthenticated = true;
    await time.runFor(1_900);
    admission.sweep(time.monotonicMs());
    expect([slow.state, late.state, done.state]).toEqual(['securing', 'securing', 'securing']);
    await time.runFor(200);
    admission.sweep(time.monotonicMs());
    expect([slow.state, late.state, done.state]).toEqual(['closed', 'closed', 'securing']);
  });

  test('lets no address monopolize the unauthenticated slots or evict its own handshakes', async () => {
    open({ handshakesPerSecond: 1_000, unauthenticatedMax: 4 });
    const crowd = Array.from({ length: 6 }, () => arrive('10.0.0.2'));
    await time.runFor(100);
    expect(crowd.map(({ state }) => state)).toEqual([...Array(4).fill('securing'), 'connected', 'connected']);
    // Another address gets a slot by evicting one from the crowd.
    const honest = arrive('10.0.0.1');
    await time.runFor(100);
    expect([honest.state, crowd[0]!.state, count(crowd, 'securing')]).toEqual(['securing', 'closed', 3]);
    for (const socket of [honest, crowd[1]!]) {
      socket.finish();
      served.get(socket)!.isAuthenticated = true;
    }
    await time.runFor(100);
    expect(count(crowd, 'connected')).toBe(0);
  });

  test('limits connections per address or IPv6 /64, and frees the slot on disconnect', () => {
    open({ connectionsPerAddressMax: 2, addressLimits: new Map([['10.0.0.9', 0]]) });
    const first = arrive('2001:db8::1');
    expect([arrive('2001:db8::2').state, arrive('2001:db8::3').state]).toEqual(['connected', 'closed']);
    expect([arrive('2001:db8:0:1::1').state, arrive('::ffff:10.0.0.9').state]).toEqual(['connected', 'closed']);
    first.handlers.closed();
    expect(arrive('2001:db8::4').state).toBe('connected');
  });

  test('evicts the longest-waiting client for a new one', () => {
    open({ connectionsMax: 3 });
    const [begun, old, other] = [arrive('a'), arrive('b'), arrive('c')];
    const fresh = arrive('d');
    expect([begun, old, other, fresh].map(({ state }) => state)).toEqual([
      'securing',
      'closed',
      'connected',
      'connected',
    ]);
    expect(admission.waitingCount).toBe(2);
  });

  test('pauses plaintext connections above the rate, and keeps bytes that arrive anyway', async () => {
    open({}, { isTls: false, connectionsPerSecond: 2 });
    const sockets = Array.from({ length: 4 }, () => arrive('a', false));
    expect([served.size, sockets[3]!.isPaused]).toEqual([2, true]);
    sockets[3]!.handlers.data(new Uint8Array(7));
    await time.runFor(600);
    expect([served.get(sockets[3]!)?.received, sockets[3]!.isPaused]).toEqual([7, false]);
    await time.runFor(600);
    expect(served.size).toBe(4);
  });

  test('forgets failed handshakes, and closes pending connections on close', () => {
    open({ handshakesPerSecond: 1_000, connectionsMax: 2 });
    const [failed, securing] = [arrive('a'), arrive('b')];
    failed.handlers.closed();
    failed.finish('It does not speak TLS');
    expect(arrive('c').state).toBe('securing');
    expect(admission.handshakesFailed).toBe(1);
    admission.close();
    securing.finish('It left');
    expect(securing.state).toBe('closed');
    expect(reasons).toEqual([{ client: 'a:1', reason: 'It does not speak TLS' }]);
  });

  test('holds a client whose address is above its quota, and then closes it', async () => {
    open({}, { isTls: false, quotaWaitMs: (host) => (host === '10.0.0.1' ? 700 : 0) });
    const [held, other] = [arrive('10.0.0.1', false), arrive('10.0.0.2', false)];
    expect([served.has(held), served.has(other), held.isPaused]).toEqual([false, true, true]);
    await time.runFor(690);
    expect(held.state).toBe('connected');
    await time.runFor(20);
    expect(held.state).toBe('closed');
  });

  test('forgets clients that disconnect while queued', () => {
    open();
    const [, ...waiting] = Array.from({ length: 5 }, () => arrive('a'));
    for (const socket of waiting) socket.handlers.closed();
    expect(door.line.isEmpty).toBe(true);
  });

  test("does not let two busy addresses evict each other's handshakes", async () => {
    open({ handshakesPerSecond: 100, unauthenticatedMax: 5 });
    const sockets = Array.from({ length: 40 }, (_, index) => arrive(`10.0.0.${index % 2}`));
    await time.runFor(1_000);
    expect([count(sockets, 'securing'), count(sockets, 'closed')]).toEqual([5, 0]);
  });
});
