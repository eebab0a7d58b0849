import { createConnection, createServer, type Server, type Socket } from 'node:net';
import { create } from '@bufbuild/protobuf';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import {
  type ContractBroker,
  describeTransport,
  linkHistory,
  messagesOf,
  recordEvents,
  type TransportWorld,
} from '../../../test/contracts/transport-contract.ts';
import { BROKER_TLS, STRANGER_TLS } from '../../../test/fixtures/peer-certificates.ts';
import { LeanOnlyEndpoint } from '../../../test/support/lean-only-endpoint.ts';
import { SharingProxy } from '../../../test/support/sharing-proxy.ts';
import { issueCertificate } from '../../local/issue-certificate.ts';
import { brokerId } from '../../std/brands.ts';
import type { Random, Timers } from '../../std/environment.ts';
import { type Log, SILENT_LOG } from '../../std/log.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import type { PeerSessions, StoreStart } from '../peer-sessions.ts';
import { CHANNEL, type Channel, type LinkInfo, type PeerAddress } from '../transport.ts';
import type { ChannelStream } from './channel-stream.ts';
import { handshakeFrame, type IncomingFrame, isPayload } from './frame-codec.ts';
import { GrpcTransport, type GrpcTransportOptions } from './grpc-transport.ts';
import { encodeHandshake, type LocalPeer, PROTOCOL_VERSION } from './handshake.ts';
import { ConfirmationSchema, HandshakeSchema } from './peer_pb.ts';
import { PeerEndpoint } from './peer-endpoint.ts';
import { type LookUp, PeerNames } from './peer-names.ts';
import type { PeerSecurity, PeerTls } from './peer-security.ts';

const timers: Timers = {
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  soon: (callback) => void setImmediate(callback),
};

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 1));
}

class MemorySessions implements PeerSessions {
  readonly starts = new Map<string, StoreStart>();
  highest(storeId: string): StoreStart | undefined {
    return this.starts.get(storeId);
  }
  record(storeId: string, start: StoreStart): Promise<void> {
    this.starts.set(storeId, start);
    return Promise.resolve();
  }
}

/** The newest link that was reported to a broker. */
function lastLink({ events }: ContractBroker): LinkInfo | undefined {
  const event = events.findLast(({ kind }) => kind === 'up');
  return event?.kind === 'up' ? event.peer : undefined;
}

const storeIdOf = (id: number): string => `${id}`.padStart(32, '0');
let nextPort = 21_000 + (process.pid % 90) * 11;

interface TestBroker extends ContractBroker {
  readonly transport: GrpcTransport;
  readonly endpoint: PeerEndpoint;
  readonly local: LocalPeer;
  readonly lines: string[];
  readonly stale: string[];
  readonly fatal: unknown[];
}

type Changes = Partial<Omit<GrpcTransportOptions, 'local'>> & {
  local?: Partial<LocalPeer>;
  security?: PeerSecurity;
  names?: PeerNames;
};

/** Brokers 1, 2, 3 on loopback ports of their own. */
class GrpcWorld implements TransportWorld {
  readonly ports = [1, 2, 3].map(() => nextPort++);
  readonly #brokers = new Map<number, TestBroker>();
  readonly #sessions = new Map<number, number>();
  readonly #memories = new Map<number, MemorySessions>();
  readonly #random = new SeededRandom(1);
  readonly #leanOnly: number | undefined;
  readonly until = until;

  /** The broker `leanOnly` has no grpc-js, like those of earlier releases. */
  constructor(leanOnly?: number) {
    this.#leanOnly = leanOnly;
  }

  addressOf(id: number): PeerAddress {
    return { brokerId: brokerId(id), host: '127.0.0.1', port: this.portOf(id) };
  }

  portOf(id: number): number {
    return this.ports[id - 1] as number;
  }

  async start(id: number, changes: Changes = {}): Promise<TestBroker> {
    const session = (this.#sessions.get(id) ?? 0) + 1;
    this.#sessions.set(id, session);
    const memory = this.#memories.get(id) ?? new MemorySessions();
    this.#memories.set(id, memory);
    const random: Random = this.#random.fork();
    const local: LocalPeer = {
      brokerId: brokerId(id),
      storeId: storeIdOf(id),
      clusterId: 'cluster-a',
      session,
      incarnation: Buffer.from(random.bytes(8)).toString('hex'),
      featureLevel: 1,
      ...changes.local,
    };
    const lines: string[] = [];
    const stale: string[] = [];
    const fatal: unknown[] = [];
    const line = (_: object, message: string): void => void lines.push(message);
    const log: Log = { debug: () => {}, info: () => {}, warn: line, error: line };
    const endpoint =
      id === this.#leanOnly
        ? new LeanOnlyEndpoint(timers)
        : new PeerEndpoint(changes.security ?? {}, timers, changes.names);
    await endpoint.listen({ host: '127.0.0.1', port: this.portOf(id) });
    const transport = new GrpcTransport({
      endpoint,
      sessions: memory,
      timers,
      random,
      log,
      acceptPeer: () => undefined,
      refuseRollback: () => undefined,
      ownStoreIsStale: (reason) => stale.push(reason),
      fatal: (error) => fatal.push(error),
      budgets: [2 ** 20, 4 * 2 ** 20, 3 * 2 ** 20, 4 * 2 ** 20],
      retryMsMax: 40,
      rejectedRetryMs: 40,
      ...changes,
      local,
    });
    const events = recordEvents(transport);
    const broker: TestBroker = {
      id: local.brokerId,
      storeId: local.storeId,
      session,
      transport,
      events,
      endpoint,
      local,
      lines,
      stale,
      fatal,
    };
    this.#brokers.set(id, broker);
    transport.setPeers([1, 2, 3].filter((peer) => peer !== id).map((peer) => this.addressOf(peer)));
    await transport.start();
    return broker;
  }

  async kill(id: number): Promise<void> {
    await this.#brokers.get(id)?.transport.close();
    this.#brokers.delete(id);
  }

  async close(): Promise<void> {
    for (const id of [...this.#brokers.keys()]) await this.kill(id);
  }
}

describeTransport('gRPC on loopback', () => Promise.resolve(new GrpcWorld()));
describeTransport('a lean-only broker dials', () => Promise.resolve(new GrpcWorld(1)));
describeTransport('a lean-only broker accepts', () => Promise.resolve(new GrpcWorld(2)));

describe('GrpcTransport', () => {
  let world: GrpcWorld;
  beforeEach(() => {
    world = new GrpcWorld();
  });
  afterEach(async () => {
    await world.close();
  });

  const bothUp = (a: TestBroker, b: TestBroker): boolean => a.transport.isUp(b.id) && b.transport.isUp(a.id);

  it("logs a peer's build, and links with a peer that names none", async () => {
    const logged: object[] = [];
    const log = { ...SILENT_LOG, info: (fields: object) => void logged.push(fields) };
    const newer = await world.start(1, { log, local: { build: '1.2.3+0123456789ab' } });
    const older = await world.start(2, { log });
    await until(() => bothUp(newer, older));
    expect(logged).toContainEqual({ peer: 1, session: 1, build: '1.2.3+0123456789ab' });
    expect(logged).toContainEqual({ peer: 2, session: 1 });
  });

  describe('with host names', () => {
    const HOST = 'broker.invalid';
    const FOUND = [{ address: '127.0.0.1', family: 4 }];
    let lines: string[];

    async function startPair(lookUp: LookUp): Promise<[TestBroker, TestBroker]> {
      lines = [];
      const log = { ...SILENT_LOG, warn: (_: object, message: string) => void lines.push(message) };
      const dialer = await world.start(1, { names: new PeerNames(timers, log, lookUp) });
      dialer.transport.setPeers([{ ...world.addressOf(2), host: HOST }]);
      const acceptor = await world.start(2);
      await until(() => bothUp(dialer, acceptor));
      return [dialer, acceptor];
    }

    it('links although a lookup takes longer than a probe may, and says that DNS is slow', async () => {
      await startPair(() => until(() => lines.length > 0).then(() => FOUND));
      expect(lines).toEqual([expect.stringMatching(/^DNS takes more than 1000 ms to resolve broker.invalid/)]);
    });

    it.each([
      ['never ends', () => new Promise<never>(() => {})],
      ['fails', () => Promise.reject(Object.assign(new Error('No name server'), { code: 'EAI_AGAIN' }))],
    ])('sees a peer die and return at its last address while the lookup %s', async (_, broken) => {
      let lookUp: LookUp = () => Promise.resolve(FOUND);
      const [dialer] = await startPair((host) => lookUp(host));
      lookUp = broken;
      await world.kill(2);
      await until(() => linkHistory(dialer, 2).at(-1) === 'refused');
      const back = await world.start(2);
      await until(() => bothUp(dialer, back));
    });

    it('checks the certificate against the name, not against the address', async () => {
      const validity = { validFromMs: 0, validToMs: Date.now() + 3_600_000 };
      const issuer = await issueCertificate({ subject: [['CN', 'CA']], ...validity });
      const tlsFor = async (host: string): Promise<Changes> => {
        const { certificate, key } = await issueCertificate({
          subject: [['CN', 'b']],
          hosts: [host],
          issuer,
          ...validity,
        });
        const [ca, cert] = [Buffer.from(issuer.certificate), Buffer.from(certificate)];
        return { security: { tls: { ca, cert, key: Buffer.from(key) } } };
      };
      const names = new PeerNames(timers, SILENT_LOG, () => Promise.resolve(FOUND));
      const dialer = await world.start(1, { ...(await tlsFor('127.0.0.1')), names });
      dialer.transport.setPeers([{ ...world.addressOf(2), host: HOST }]);
      await world.start(2, await tlsFor('127.0.0.1'));
      await until(() => dialer.lines.some((line) => line.includes('certificates is not accepted')));
      await world.kill(2);
      const acceptor = await world.start(2, await tlsFor(HOST));
      await until(() => bothUp(dialer, acceptor));
    });
  });

  describe('rejects a peer', () => {
    const cases: readonly { title: string; changes: Changes; reason: RegExp }[] = [
      {
        title: 'of another cluster',
        changes: { local: { clusterId: 'cluster-b' } },
        reason: /Broker \d belongs to cluster cluster-[ab], broker \d to cluster cluster-[ab]/,
      },
      {
        title: 'with another store than the configuration has',
        changes: { local: { storeId: 'f'.repeat(32) } },
        reason: /Broker 2 has store f{32}/,
      },
      {
        title: 'whose data directory is a copy of its own',
        changes: { local: { storeId: storeIdOf(1) } },
        reason: /have the same directory id 0+1: one data directory is a copy/,
      },
      {
        title: 'under another id than its address stands for',
        changes: { local: { brokerId: brokerId(4) } },
        reason: /Broker 4 responded at the address of broker 2|expected broker 2 at the address of broker 4/,
      },
    ];
    for (const { title, changes, reason } of cases) {
      it(title, async () => {
        const expectStore: Changes = {
          acceptPeer: (peer) =>
            peer.storeId === storeIdOf(peer.brokerId) ? undefined : `Broker ${peer.brokerId} has store ${peer.storeId}`,
        };
        const a = await world.start(1, expectStore);
        const b = await world.start(2, changes);
        await until(() => linkHistory(a, 2).includes('rejected'));
        expect(linkHistory(a, 2)).not.toContain('up');
        expect(linkHistory(b, 1)).not.toContain('up');
        expect(a.lines.filter((line) => reason.test(line))).toHaveLength(1);
        // It is tried again, and the reason is not logged again.
        const refusals = a.lines.length;
        await new Promise((resolve) => setTimeout(resolve, 150));
        expect(a.lines).toHaveLength(refusals);
        expect(a.transport.isUp(b.id)).toBe(false);
      });
    }

    it('that the accepting side does not want, and tells the dialing side why', async () => {
      const a = await world.start(1);
      const b = await world.start(2, { acceptPeer: (peer) => `Store ${peer.storeId} was replaced` });
      await until(() => linkHistory(a, 2).includes('rejected') && linkHistory(b, 1).includes('rejected'));
      expect(a.lines).toEqual([`The peer rejected this broker: Store ${storeIdOf(1)} was replaced`]);
      expect(b.lines).toEqual([`This broker rejected the peer: Store ${storeIdOf(1)} was replaced`]);
    });

    for (const [old, other] of [
      [1, 2],
      [2, 1],
    ] as const) {
      it(`that comes back as broker ${old} with an older start of its store, and tells it`, async () => {
        const a = await world.start(old, { local: { session: 7 } });
        const b = await world.start(other);
        await until(() => bothUp(a, b));
        await world.kill(old);
        const restored = await world.start(old, { local: { session: 6 } });
        await until(() => restored.stale.length > 0);
        expect(restored.stale[0]).toMatch(/start counter is 6, but start 7 was seen before/);
        await until(() => linkHistory(b, old).at(-1) === 'rejected');
        expect(b.transport.isUp(restored.id)).toBe(false);
      });

      it(`that comes back as broker ${old} with a WAL that was rolled back, and tells it`, async () => {
        const b = await world.start(other, { refuseRollback: ({ openedLsn }) => `it ends at ${openedLsn}` });
        const restored = await world.start(old, { local: { openedLsn: 2 ** 40 } });
        await until(() => restored.stale.length > 0);
        expect(restored.stale[0]).toContain(`it ends at ${2 ** 40}`);
        expect(b.transport.isUp(restored.id)).toBe(false);
      });
    }

    it('with the same start counter but another start: two copies of one disk image', async () => {
      const a = await world.start(1, { local: { session: 7 } });
      const b = await world.start(2);
      await until(() => bothUp(a, b));
      await world.kill(1);
      const copy = await world.start(1, { local: { session: 7 } });
      await until(() => copy.stale.length > 0);
      expect(b.transport.isUp(copy.id)).toBe(false);
    });

    it('only until the reason is gone', async () => {
      let reason: string | undefined = 'Not in the configuration yet';
      const a = await world.start(1, { acceptPeer: () => reason });
      const b = await world.start(2);
      await until(() => linkHistory(a, 2).includes('rejected'));
      reason = undefined;
      await until(() => bothUp(a, b));
    });
  });

  it("stops the broker when a peer's start cannot be stored durably", async () => {
    const failing: PeerSessions = {
      highest: () => undefined,
      record: () => Promise.reject(new Error('EIO')),
    };
    const a = await world.start(1, { sessions: failing });
    const b = await world.start(2, { sessions: failing });
    await until(() => a.fatal.length + b.fatal.length > 0);
    expect(a.transport.isUp(b.id)).toBe(false);
    expect(b.transport.isUp(a.id)).toBe(false);
  });

  it('does not report a peer that is not expected yet as rejected, and links when it is', async () => {
    const a = await world.start(1);
    const b = await world.start(2);
    await until(() => bothUp(a, b));
    b.transport.setPeers([]);
    await until(() => !a.transport.isUp(b.id));
    b.transport.setPeers([{ brokerId: a.id, host: '127.0.0.1', port: world.portOf(1) }]);
    await until(() => bothUp(a, b));
    expect(linkHistory(a, 2).filter((word) => word !== 'refused')).toEqual(['up', 'broken', 'up']);
    expect(a.lines).toEqual([]);
  });

  describe('tries all addresses of a peer', () => {
    const place = (port: number) => ({ host: '127.0.0.1', port });

    it('and finds it when the first address is closed or belongs to another broker', async () => {
      const a = await world.start(1);
      a.transport.setPeers([
        { brokerId: brokerId(2), ...place(nextPort++), others: [place(world.portOf(3)), place(world.portOf(2))] },
        { brokerId: brokerId(3), ...place(world.portOf(3)) },
      ]);
      await world.start(3);
      const b = await world.start(2);
      await until(() => a.transport.isUp(b.id) && b.transport.isUp(a.id));
      expect(a.lines.join()).toContain('Broker 1 expected broker 2 at the address of broker 3');
      await world.kill(2);
      await world.start(2);
      await until(() => a.transport.isUp(b.id));
    });

    it('and reports it dead once all addresses are closed', async () => {
      const a = await world.start(1, { retryMsMax: 5 });
      const listening = createServer((socket) => void socket.destroy()).listen(world.portOf(3), '127.0.0.1');
      try {
        await until(() => listening.listening);
        const peer = { brokerId: brokerId(9), ...place(nextPort++), others: [place(world.portOf(3))] };
        a.transport.setPeers([peer]);
        const attempts: Socket[] = [];
        listening.on('connection', (socket) => attempts.push(socket));
        await until(() => attempts.length > 3);
        expect(linkHistory(a, 9)).toEqual([]);
        listening.close();
        await until(() => linkHistory(a, 9).join() === 'refused');
      } finally {
        listening.close();
      }
    });

    it('and continues an attempt when it learns of another address', async () => {
      const b = await world.start(2);
      const a = await world.start(1);
      // Faster than a handshake, as an attacker would do to keep them apart.
      for (let round = 0; !a.transport.isUp(b.id); round++) {
        a.transport.setPeers([
          { brokerId: b.id, ...place(world.portOf(2)), others: [place(30_000 + (round % 1_000))] },
        ]);
        await new Promise((resolve) => setImmediate(resolve));
      }
    });
  });

  it('holds a connection for each channel and direction', async () => {
    const proxy = await LossyProxy.listen(world.portOf(3), world.portOf(2));
    const a = await world.start(1);
    a.transport.setPeers([{ brokerId: brokerId(2), host: '127.0.0.1', port: world.portOf(3) }]);
    const b = await world.start(2);
    await until(() => bothUp(a, b));
    // A premature attempt's connections may take a moment to close. A leaked one would make this time out.
    await until(() => proxy.carrying().length === 8);
    proxy.close();
  });

  it('takes the whole link down when any one of its connections ends', async () => {
    const proxy = await LossyProxy.listen(world.portOf(3), world.portOf(2));
    const a = await world.start(1);
    a.transport.setPeers([{ brokerId: brokerId(2), host: '127.0.0.1', port: world.portOf(3) }]);
    const b = await world.start(2);
    for (let i = 0; i < 8; i++) {
      await until(() => bothUp(a, b));
      const downs = linkHistory(b, 1).filter((word) => word === 'broken').length;
      proxy.carrying()[i]?.destroy();
      await until(() => linkHistory(b, 1).filter((word) => word === 'broken').length === downs + 1);
    }
    await until(() => bothUp(a, b));
    expect(linkHistory(a, 2).filter((word) => word !== 'refused')).toEqual(linkHistory(b, 1));
    proxy.close();
  });

  it('replaces the old link when the dialer reconnects before the acceptor has seen it close', async () => {
    // The proxy swallows the end of the old connections, as a network that lost the last packets would.
    const port = nextPort++;
    const proxy = await LossyProxy.listen(port, world.portOf(2));
    proxy.hideEnds = true;
    const first = await world.start(1);
    first.transport.setPeers([{ brokerId: brokerId(2), host: '127.0.0.1', port }]);
    const b = await world.start(2);
    await until(() => bothUp(first, b));
    await world.kill(1);
    const second = await world.start(1);
    await until(() => second.transport.isUp(b.id) && linkHistory(b, 1).filter((word) => word === 'up').length === 2);
    expect(linkHistory(b, 1)).toEqual(['up', 'broken', 'up']);
    proxy.close();
  });

  it('keeps the link up when a corrupt length stalls a channel, which liveness.ts has to detect', async () => {
    const proxy = await LossyProxy.listen(world.portOf(3), world.portOf(2));
    const a = await world.start(1);
    a.transport.setPeers([{ brokerId: brokerId(2), host: '127.0.0.1', port: world.portOf(3) }]);
    const b = await world.start(2);
    await until(() => bothUp(a, b));
    const send = (channel: Channel): boolean => a.transport.send(b.id, channel, [new Uint8Array(100)]);
    send(CHANNEL.append);
    await until(() => messagesOf(b, 1, CHANNEL.append).length === 1);
    proxy.changeLength = true;
    send(CHANNEL.append);
    await until(() => !proxy.changeLength);
    for (let messages = 0; messages < 20; messages++) send(CHANNEL.append);
    send(CHANNEL.control);
    await until(() => messagesOf(b, 1, CHANNEL.control).length === 1);
    expect(messagesOf(b, 1, CHANNEL.append)).toHaveLength(1);
    expect(bothUp(a, b)).toBe(true);
    proxy.close();
  });

  describe('behind proxies that share connections', () => {
    const start = async () => {
      const proxies = [await SharingProxy.listen(world.portOf(1)), await SharingProxy.listen(world.portOf(2))] as const;
      onTestFinished(() => proxies.forEach((proxy) => void proxy.close()));
      const startOne = async (id: 1 | 2): Promise<TestBroker> => {
        const broker = await world.start(id);
        broker.transport.setPeers([{ brokerId: brokerId(3 - id), ...proxies[2 - id]!.address }]);
        return broker;
      };
      const [a, b] = [await startOne(1), await startOne(2)];
      await until(() => bothUp(a, b));
      return { a, b, proxies, startOne };
    };

    it('carries all channels both ways on one connection', async () => {
      const { a, b, proxies } = await start();
      const channels = Object.values(CHANNEL);
      for (const channel of channels) {
        a.transport.send(b.id, channel, [Buffer.alloc(300_000, channel)]);
        b.transport.send(a.id, channel, [Buffer.alloc(300_000, 10 + channel)]);
      }
      await until(() => channels.every((each) => messagesOf(a, 2, each).length + messagesOf(b, 1, each).length === 2));
      for (const channel of channels) {
        expect(Buffer.alloc(300_000, channel).equals(messagesOf(b, 1, channel)[0]!)).toBe(true);
        expect(Buffer.alloc(300_000, 10 + channel).equals(messagesOf(a, 2, channel)[0]!)).toBe(true);
      }
      expect(proxies[1].upstreamConnections).toBe(1);
    });

    it.each([1, 2] as const)('reports broker %i as refused when it dies, although its proxy listens', async (id) => {
      const { a, b, startOne } = await start();
      const survivor = id === 1 ? b : a;
      const before = linkHistory(survivor, id).length;
      await world.kill(id);
      await until(() => linkHistory(survivor, id).length === before + 2);
      expect(linkHistory(survivor, id).slice(before)).toEqual(['broken', 'refused']);
      const restarted = await startOne(id);
      await until(() => bothUp(restarted, survivor));
    });

    it('does not report a live broker as refused when its link breaks and one health check fails', async () => {
      const { a, b, proxies } = await start();
      const before = linkHistory(a, 2).length;
      proxies[1].failingChecks = 1;
      b.transport.reset(a.id, 'A checksum does not match');
      await until(() => linkHistory(a, 2).length >= before + 2);
      expect(linkHistory(a, 2).slice(before)).toEqual(['broken', 'up']);
      expect(proxies[1].failingChecks).toBe(0);
      expect(proxies[1].upstreamConnections).toBe(1);
    });
  });

  it('no longer reports a broker as refused once its address is silent', async () => {
    const a = await world.start(1);
    await until(() => linkHistory(a, 2).at(-1) === 'refused');
    a.endpoint.probe = (_address, _timeoutMs, done) => timers.after(1, () => done('unreachable'));
    await until(() => linkHistory(a, 2).at(-1) === 'broken');
  });

  it('reports a dead broker as refused behind a TCP proxy, which accepts and then closes', async () => {
    const proxy = await LossyProxy.listen(world.portOf(3), world.portOf(2));
    onTestFinished(() => proxy.close());
    const a = await world.start(1);
    a.transport.setPeers([{ brokerId: brokerId(2), host: '127.0.0.1', port: world.portOf(3) }]);
    const b = await world.start(2);
    await until(() => bothUp(a, b));
    await world.kill(2);
    await until(() => linkHistory(a, 2).at(-1) === 'refused');
    expect(linkHistory(a, 2).slice(-3)).toEqual(['up', 'broken', 'refused']);
  });

  describe('with mutual TLS', () => {
    const secure: Changes = { security: { tls: BROKER_TLS } };

    it('links brokers whose certificates the CA signed', async () => {
      const a = await world.start(1, secure);
      const b = await world.start(2, secure);
      await until(() => bothUp(a, b));
      a.transport.send(b.id, CHANNEL.append, [new Uint8Array([5])]);
      await until(() => messagesOf(b, 1, CHANNEL.append).length === 1);
    });

    it.each([
      ['off', 'accept'],
      ['accept', 'accept'],
      ['accept', 'dial'],
      ['dial', 'dial'],
      ['dial', 'required'],
    ] as const)('links a broker with mode %s and one with %s, as during a migration to TLS', async (...modes) => {
      for (const [first, second] of [modes, [...modes].reverse()]) {
        const inMode = (mode = ''): Changes =>
          mode === 'off' ? {} : { security: { tls: BROKER_TLS, tlsMode: mode as 'accept' | 'dial' | 'required' } };
        const a = await world.start(1, inMode(first));
        const b = await world.start(2, inMode(second));
        await until(() => bothUp(a, b));
        const isEncrypted = first === 'dial' || first === 'required' ? true : undefined;
        expect(lastLink(a)?.isEncrypted).toBe(isEncrypted);
        expect(lastLink(b)?.isEncrypted).toBe(isEncrypted);
        await world.kill(1);
        await world.kill(2);
      }
    });

    it('rejects a certificate of the same CA for another address, unless its name is allowed', async () => {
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
      const lines: string[] = [];
      const log: Log = { ...SILENT_LOG, warn: (fields) => void lines.push(JSON.stringify(fields)) };
      await world.start(1, { security: { tls: await tlsOf('app.example') } });
      const broker = await world.start(2, { security: { tls: await tlsOf('127.0.0.1') }, log });
      await until(() => lines.some((line) => line.includes('a certificate that is not for 127.0.0.1')));
      expect(linkHistory(broker, 1)).not.toContain('up');
      await world.kill(1);
      await world.kill(2);
      const allowedNames = ['app.example'];
      const a = await world.start(1, { security: { tls: await tlsOf('app.example'), allowedNames } });
      const b = await world.start(2, { security: { tls: await tlsOf('127.0.0.1'), allowedNames } });
      await until(() => bothUp(a, b));
    });

    for (const [title, changes] of [
      ['without TLS', {}],
      ['with a certificate that nobody vouches for', { security: { tls: STRANGER_TLS } }],
    ] as const) {
      for (const stranger of [1, 2]) {
        it(`never links broker ${stranger} ${title}`, async () => {
          const other = 3 - stranger;
          const debug: string[] = [];
          const log: Log = { ...SILENT_LOG, debug: (fields) => void debug.push(JSON.stringify(fields)) };
          const a = await world.start(stranger, { ...changes, log });
          const b = await world.start(other, { ...secure, log });
          // Several attempts of whichever side dials failed.
          await until(() => debug.length >= 3);
          expect(linkHistory(a, other)).not.toContain('up');
          expect(linkHistory(b, stranger)).not.toContain('up');
        });
      }
    }
  });

  it('shows the handshake of an acceptor with the first protocol to its policy, after opening only three streams', async () => {
    const endpoint = new PeerEndpoint({}, timers);
    await endpoint.listen({ host: '127.0.0.1', port: world.portOf(2) });
    const local = { brokerId: brokerId(2), storeId: storeIdOf(2), clusterId: 'cluster-a', session: 1, featureLevel: 1 };
    const asked: { stream: number; versionMin: number }[] = [];
    const refusals: string[] = [];
    endpoint.onLink = (stream) => {
      stream.onFrame = (frame) => {
        if (isPayload(frame)) return;
        if (frame.content.case === 'refusal') refusals.push(frame.content.value.reason);
        if (frame.content.case !== 'handshake') return;
        const { linkNonce, stream: number } = frame.content.value;
        asked.push(frame.content.value);
        const answer = encodeHandshake({ ...local, incarnation: '0102030405060708' }, brokerId(1), linkNonce, number);
        if (answer.content.case === 'handshake') answer.content.value.versionMax = 1;
        stream.write(answer);
      };
    };
    await world.start(1, { acceptPeer: ({ featureLevel }) => `level ${featureLevel} is too low` });
    await until(() => refusals.includes('level 1 is too low'));
    expect(asked.every(({ stream, versionMin }) => stream < 3 && versionMin === 1)).toBe(true);
    endpoint.close();
  });

  it('leaves no socket behind when a peer is frozen, however often it is tried', async () => {
    // Like a stopped process: the kernel accepts connections, but they are never read.
    const sockets: Socket[] = [];
    const frozen = createServer({ pauseOnConnect: true }, (socket) => {
      socket.on('error', () => {});
      sockets.push(socket);
    });
    await new Promise<void>((resolve) => frozen.listen(world.portOf(2), '127.0.0.1', resolve));
    const open = (): number => process.getActiveResourcesInfo().filter((name) => name === 'TCPSocketWrap').length;
    const before = open();
    const a = await world.start(1, { handshakeTimeoutMs: 20 });
    await until(() => sockets.length > 40);
    await a.transport.close();
    // The frozen side holds its own ends, which share this process, until it reads.
    await until(() => open() <= before + sockets.filter((socket) => !socket.destroyed).length);
    for (const socket of sockets) socket.destroy();
    frozen.close();
  });

  describe('against a dialer that breaks the rules', () => {
    /** A minimal peer that opens streams to broker 2 as broker 1. */
    class RawDialer {
      readonly endpoint = new PeerEndpoint({}, timers);
      readonly local: LocalPeer = {
        brokerId: brokerId(1),
        storeId: storeIdOf(1),
        clusterId: 'cluster-a',
        session: 1,
        incarnation: '0102030405060708',
        featureLevel: 1,
      };

      open(port: number): { stream: ChannelStream; frames: IncomingFrame[]; ended: () => boolean } {
        const stream = this.endpoint.openStream({ host: '127.0.0.1', port }, 1);
        const frames: IncomingFrame[] = [];
        stream.onFrame = (frame) => frames.push(frame);
        return { stream, frames, ended: () => stream.ended };
      }

      hello(nonce: number, stream: number, versionMax: number = PROTOCOL_VERSION.max) {
        const frame = encodeHandshake(this.local, brokerId(2), new Uint8Array(16).fill(nonce), stream);
        if (frame.content.case === 'handshake') frame.content.value.versionMax = versionMax;
        return frame;
      }
    }
    const confirmation = handshakeFrame({ case: 'confirmation', value: create(ConfirmationSchema) });

    const dial = async (nonces: readonly number[], numbers: readonly number[]) => {
      const b = await world.start(2);
      const dialer = new RawDialer();
      const streams = numbers.map(() => dialer.open(world.portOf(2)));
      for (const [i, { stream }] of streams.entries()) {
        stream.write(dialer.hello(nonces[i] as number, numbers[i] as number));
      }
      return { b, streams };
    };

    const link = () => dial(Array(8).fill(9), [0, 1, 2, 3, 4, 5, 6, 7]);

    it('makes a link of eight streams with one nonce, only after the last confirmation', async () => {
      const { b, streams } = await link();
      await until(() => streams.every(({ frames }) => frames.length === 1));
      for (const { frames } of streams) {
        expect(frames.every((frame) => !isPayload(frame) && frame.content.case === 'handshake')).toBe(true);
      }
      for (const { stream } of streams.slice(0, 7)) stream.write(confirmation);
      streams[0]?.stream.write([new Uint8Array([42])]);
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(linkHistory(b, 1)).not.toContain('up');
      expect(messagesOf(b, 1, CHANNEL.control)).toEqual([]);
      streams[7]?.stream.write(confirmation);
      await until(() => messagesOf(b, 1, CHANNEL.control).length === 1);
      expect([...(messagesOf(b, 1, CHANNEL.control)[0] as Uint8Array)]).toEqual([42]);
      const up = b.events.findIndex((event) => event.kind === 'up');
      expect(up).toBeLessThan(b.events.findIndex((event) => event.kind === 'message'));
      for (const { stream } of streams) stream.destroy();
    });

    it('gives each direction its own stream, and ends a link whose peer sends on the wrong one', async () => {
      const { b, streams } = await link();
      await until(() => streams.every(({ frames }) => frames.length === 1));
      for (const { stream } of streams) stream.write(confirmation);
      streams[6]?.stream.write([new Uint8Array([42])]);
      await until(() => messagesOf(b, 1, CHANNEL.forward).length === 1);
      for (const channel of [CHANNEL.append, CHANNEL.forward])
        b.transport.send(brokerId(1), channel, [new Uint8Array([43])]);
      await until(() => streams[4]?.frames.length === 2 && streams[7]?.frames.length === 2);
      expect(streams.map(({ frames }) => frames.length)).toEqual([1, 1, 1, 1, 2, 1, 1, 2]);
      streams[4]?.stream.write([new Uint8Array([1])]);
      await until(() => linkHistory(b, 1).at(-1) !== 'up');
      for (const { stream } of streams) stream.destroy();
    });

    it('shows the handshake of a dialer with the first protocol to its policy', async () => {
      await world.start(2, { acceptPeer: ({ featureLevel }) => `level ${featureLevel} is too low` });
      const dialer = new RawDialer();
      const { stream, frames, ended } = dialer.open(world.portOf(2));
      stream.write(dialer.hello(9, 0, 1));
      await until(ended);
      expect(frames).toMatchObject([{ content: { case: 'refusal', value: { reason: 'level 1 is too low' } } }]);
    });

    it('lets megabytes travel before they are read, so that a busy event loop does not stop a sender', async () => {
      const { streams } = await dial([9], [0]);
      const { stream, frames } = streams[0] as { stream: ChannelStream; frames: IncomingFrame[] };
      await until(() => frames.length === 1);
      stream.write(confirmation);
      // The acceptor reads no further until the other streams are there.
      let written = 0;
      // (Small ones: sixteen objects of whatever size fit into the stream's own buffer.)
      for (let i = 0; i < 100; i++) stream.write([new Uint8Array(80_000)], () => written++);
      await until(() => written === 100);
      stream.destroy();
    });

    it('never ties streams of different nonces together', async () => {
      const { b, streams } = await dial([9, 9, 8], [0, 1, 2]);
      await until(() => streams.filter(({ ended }) => ended()).length === 2 || streams[2]?.ended() === true);
      expect(linkHistory(b, 1)).not.toContain('up');
      for (const { stream } of streams) stream.destroy();
    });

    it('drops a link whose channel is opened twice', async () => {
      const { b, streams } = await dial([9, 9, 9], [0, 1, 1]);
      await until(() => streams.every(({ ended }) => ended()));
      expect(linkHistory(b, 1)).not.toContain('up');
    });

    it('drops a stream that begins with a payload', async () => {
      const b = await world.start(2);
      const { stream, ended } = new RawDialer().open(world.portOf(2));
      stream.write([new Uint8Array([1])]);
      await until(ended);
      expect(b.events.filter((event) => event.kind !== 'down')).toEqual([]);
    });

    it('drops a stream that sends a payload before it was answered', async () => {
      const b = await world.start(2);
      const dialer = new RawDialer();
      const { stream, ended } = dialer.open(world.portOf(2));
      stream.write(dialer.hello(9, 0));
      stream.write([new Uint8Array([1])]);
      await until(ended);
      expect(b.events.filter((event) => event.kind !== 'down')).toEqual([]);
    });

    it('refuses fields of a wrong size and versions without overlap, with the reason', async () => {
      const b = await world.start(2);
      const good = {
        versionMin: 1,
        versionMax: 1,
        clusterId: 'cluster-a',
        brokerId: 1,
        storeId: new Uint8Array(16),
        session: 1,
        incarnation: new Uint8Array(8),
        targetBrokerId: 2,
        linkNonce: new Uint8Array(16),
        stream: 0,
      };
      const bad = [
        [{ ...good, storeId: new Uint8Array(15) }, 'malformed'],
        [{ ...good, linkNonce: new Uint8Array(0) }, 'malformed'],
        [{ ...good, stream: 8 }, 'malformed'],
        [{ ...good, versionMin: PROTOCOL_VERSION.max + 1, versionMax: 9 }, 'version'],
      ] as const;
      for (const [fields, code] of bad) {
        const { stream, frames, ended } = new RawDialer().open(world.portOf(2));
        stream.write(handshakeFrame({ case: 'handshake', value: create(HandshakeSchema, fields) }));
        await until(ended);
        const frame = frames[0] as IncomingFrame;
        expect(!isPayload(frame) && frame.content.case === 'refusal' && frame.content.value.code).toBe(code);
      }
      expect(linkHistory(b, 1)).not.toContain('up');
    });

    it('closes a connection that sends no HTTP/2 without harm to links', async () => {
      const a = await world.start(1);
      const b = await world.start(2);
      await until(() => bothUp(a, b));
      const socket = createConnection(world.portOf(2), '127.0.0.1');
      socket.on('error', () => {});
      socket.resume();
      socket.write('GET / HTTP/1.1\r\n\r\n'.repeat(10));
      await new Promise((resolve) => socket.once('close', resolve));
      expect(bothUp(a, b)).toBe(true);
    });
  });
});

/** HTTP/2's nine-byte header has the frame type. gRPC's header follows, with a flag and the message length. */
const FRAME_TYPE_AT = 3;
const DATA_FRAME = 0;
/** A bit there stands for a mebibyte. */
const LENGTH_AT = 9 + 1 + 1;

/** A proxy that counts connections with data (probes have none), can hide their closing, and can corrupt a length. */
class LossyProxy {
  readonly #server: Server;
  readonly #clients = new Set<Socket>();
  readonly #all: Socket[] = [];
  hideEnds = false;
  /** Applies to the next message to the server. */
  changeLength = false;

  private constructor(server: Server) {
    this.#server = server;
  }

  static async listen(port: number, target: number): Promise<LossyProxy> {
    const server = createServer();
    const proxy = new LossyProxy(server);
    server.on('connection', (client) => {
      const upstream = createConnection(target, '127.0.0.1');
      proxy.#all.push(client, upstream);
      for (const socket of [client, upstream]) socket.on('error', () => {});
      client.once('data', () => proxy.#clients.add(client));
      client.on('data', (chunk: Buffer) => {
        if (proxy.changeLength && chunk[FRAME_TYPE_AT] === DATA_FRAME) {
          proxy.changeLength = false;
          chunk[LENGTH_AT] = chunk[LENGTH_AT]! ^ 0x10;
        }
        upstream.write(chunk);
      });
      upstream.on('data', (chunk) => client.write(chunk));
      client.on('close', () => {
        proxy.#clients.delete(client);
        if (!proxy.hideEnds) upstream.destroy();
      });
      upstream.on('close', () => client.destroy());
    });
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    return proxy;
  }

  carrying(): Socket[] {
    return [...this.#clients];
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#all) socket.destroy();
  }
}
