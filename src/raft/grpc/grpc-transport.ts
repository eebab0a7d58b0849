/**
 * Maintains the gRPC links to all peers: dialing, retries and reporting. transport.ts has the guarantees.
 *
 * The broker with the lower id dials. While a link is down, both sides probe the other's port, so they notice a dead
 * process immediately, and the dialer dials as soon as the port listens. A proxy listens even for a dead peer, so the
 * first attempts after a broken link also make a health check. A peer's addresses ("places") are tried in turn, and the
 * handshake identifies it.
 */
import type { X509Certificate } from 'node:crypto';
import { assert } from '../../std/assert.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { TimerHandle } from '../../std/environment.ts';
import type { PeerTransportOptions } from '../peer-network.ts';
import {
  type Channel,
  type HostPort,
  isSamePlace,
  type LinkDownReason,
  type LinkInfo,
  type MessagePieces,
  type PeerAddress,
  type Transport,
  type TransportHandlers,
} from '../transport.ts';
import { type HandshakePolicy, NONCE_BYTES, type PeerIdentity, REFUSAL_CODES, type Refusal } from './handshake.ts';
import { type ChannelBudgets, Link } from './link.ts';
import { LinkAcceptor } from './link-acceptor.ts';
import { type DialOutcome, LinkDialer } from './link-dialer.ts';
import type { StreamPair } from './link-streams.ts';
import type { PeerEndpoint } from './peer-endpoint.ts';
import { isForBroker, NOT_PROVED } from './peer-security.ts';
import type { ProbeResult } from './probe.ts';

export interface GrpcTransportOptions extends PeerTransportOptions {
  /** Listening already; closed with the transport. */
  readonly endpoint: PeerEndpoint;
  readonly budgets?: ChannelBudgets;
  readonly retryMsMax?: number;
  readonly rejectedRetryMs?: number;
  readonly handshakeTimeoutMs?: number;
}

const MIB = 2 ** 20;
const BUDGETS: ChannelBudgets = [8 * MIB, 16 * MIB, 8 * MIB, 16 * MIB];
/** Refused connections are cheap, and any delay keeps a restarted peer out for longer. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 100;
const REJECTED_RETRY_MS = 2_000;
const HANDSHAKE_TIMEOUT_MS = 5_000;
const PROBE_TIMEOUT_MS = 1_000;
/** They span about a second of retries, for a peer that closes its links before it exits. */
const CHECKS_AFTER_BREAK = 12;

/** The peer's state as last reported to the handlers. */
type Reported = 'nothing' | 'up' | LinkDownReason;

interface Peer {
  readonly brokerId: BrokerId;
  /** Candidate addresses, best first. Never empty. */
  places: readonly HostPort[];
  /** Index of the one that is tried, or had the last link. */
  place: number;
  /** Consecutive addresses that refused the connection. */
  refusals: number;
  /** Health checks that may still be made for the last broken link. */
  checksLeft: number;
  link: Link | undefined;
  reported: Reported;
  /** Delay before the next attempt but one; grows until a link comes up. */
  retryMs: number;
  /** The pending timer, probe or dialer while the link is down. */
  activity: TimerHandle | undefined;
  loggedReason: string | undefined;
}

function placesOf({ host, port, others = [] }: PeerAddress): readonly HostPort[] {
  return [{ host, port }, ...others];
}

function placeOf(peer: Peer): HostPort {
  return peer.places[peer.place] as HostPort;
}

function destroyAll(pairs: readonly StreamPair[]): void {
  for (const { incoming, outgoing } of pairs) {
    incoming.destroy();
    outgoing.destroy();
  }
}

export class GrpcTransport implements Transport {
  readonly #options: GrpcTransportOptions;
  readonly #policy: HandshakePolicy;
  readonly #acceptor: LinkAcceptor;
  readonly #peers = new Map<BrokerId, Peer>();
  #started = false;
  #closed = false;
  handlers: TransportHandlers = { linkUp: () => {}, linkDown: () => {}, message: () => {} };
  onWritable: (peer: BrokerId, channel: Channel) => void = () => {};

  constructor(options: GrpcTransportOptions) {
    this.#options = options;
    this.#policy = {
      local: options.local,
      sessions: options.sessions,
      refuseUnexpected: (peer) => this.#refuseUnexpected(peer),
      acceptPeer: (peer) => options.acceptPeer(peer),
      refuseRollback: (peer) => options.refuseRollback(peer),
      refuseCertificate: (peer, certificate) => this.#refuseCertificate(peer, certificate),
    };
    this.#acceptor = new LinkAcceptor({
      policy: this.#policy,
      timers: options.timers,
      handshakeTimeoutMs: options.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS,
      established: (peer, pairs) => this.#accepted(peer, pairs),
      refused: (brokerId, by, refusal) => {
        const peer = this.#peers.get(brokerId);
        if (peer !== undefined) this.#refused(peer, by, refusal);
      },
      fatal: (error) => options.fatal(error),
    });
  }

  start(): Promise<void> {
    assert(!this.#started && !this.#closed, 'A transport starts once');
    this.#started = true;
    this.#options.endpoint.peerHosts = () => this.#hosts();
    this.#options.endpoint.onLink = (stream) => this.#acceptor.take(stream);
    for (const peer of this.#peers.values()) this.#connect(peer);
    return Promise.resolve();
  }

  setPeers(addresses: readonly PeerAddress[]): void {
    assert(!this.#closed, 'A closed transport has no peers');
    const wanted = new Map(addresses.map((address) => [address.brokerId, address]));
    assert(!wanted.has(this.#options.local.brokerId), 'A broker must not be its own peer');
    for (const [brokerId, peer] of this.#peers) {
      if (!wanted.has(brokerId)) this.#remove(brokerId, peer);
    }
    for (const address of wanted.values()) {
      const peer = this.#peers.get(address.brokerId);
      if (peer === undefined) this.#add(address);
      else this.#move(peer, placesOf(address));
    }
  }

  isUp(peer: BrokerId): boolean {
    return this.#peers.get(peer)?.link?.isOpen === true;
  }

  send(peer: BrokerId, channel: Channel, pieces: MessagePieces): boolean {
    return this.#peers.get(peer)?.link?.send(channel, pieces) ?? false;
  }

  queuedBytes(peer: BrokerId, channel: Channel): number {
    return this.#peers.get(peer)?.link?.queuedBytes(channel) ?? 0;
  }

  reset(brokerId: BrokerId, reason: string): void {
    const peer = this.#peers.get(brokerId);
    const link = peer?.link;
    if (peer === undefined || link === undefined || !link.isOpen) return;
    link.close();
    this.#options.timers.soon(() => {
      if (this.#down(peer, link, reason)) this.#connect(peer);
    });
  }

  close(): Promise<void> {
    if (!this.#closed) {
      this.#closed = true;
      for (const peer of this.#peers.values()) this.#release(peer);
      this.#peers.clear();
      this.#acceptor.close();
      this.#options.endpoint.close();
    }
    return Promise.resolve();
  }

  #dials(peer: Peer): boolean {
    return this.#options.local.brokerId < peer.brokerId;
  }

  #add(address: PeerAddress): void {
    const peer: Peer = {
      brokerId: address.brokerId,
      places: placesOf(address),
      place: 0,
      refusals: 0,
      checksLeft: 0,
      link: undefined,
      reported: 'nothing',
      retryMs: 0,
      activity: undefined,
      loggedReason: undefined,
    };
    this.#peers.set(address.brokerId, peer);
    if (this.#started) this.#connect(peer);
  }

  /** An attempt at an address that is still listed continues, so a stream of new addresses cannot block the link. */
  #move(peer: Peer, places: readonly HostPort[]): void {
    const current = placeOf(peer);
    const index = places.findIndex((place) => isSamePlace(place, current));
    peer.places = places;
    peer.place = Math.max(0, index);
    peer.refusals = 0;
    if (index < 0 && peer.link === undefined && this.#started) this.#connect(peer);
  }

  #remove(brokerId: BrokerId, peer: Peer): void {
    this.#peers.delete(brokerId);
    this.#acceptor.forget(brokerId);
    const wasUp = peer.link !== undefined;
    this.#release(peer);
    if (wasUp) this.handlers.linkDown(brokerId, 'broken');
  }

  #release(peer: Peer): void {
    this.#setActivity(peer, undefined);
    peer.link?.close();
    peer.link = undefined;
  }

  #setActivity(peer: Peer, activity: TimerHandle | undefined): void {
    peer.activity?.cancel();
    peer.activity = activity;
  }

  #refuseUnexpected(brokerId: BrokerId): Refusal | undefined {
    const peer = this.#peers.get(brokerId);
    if (peer === undefined || this.#closed) {
      return { code: 'notExpected', reason: `Broker ${brokerId} is not known here` };
    }
    return undefined;
  }

  /** The host that this broker dials is checked by TLS itself. */
  #refuseCertificate(brokerId: BrokerId, certificate: X509Certificate | undefined): Refusal | undefined {
    if (certificate === undefined) return undefined;
    const hosts = (this.#peers.get(brokerId)?.places ?? []).map(({ host }) => host);
    if (isForBroker(certificate, hosts, this.#options.endpoint.security)) return undefined;
    const reason = `Broker ${brokerId} presented a certificate that is not for ${hosts.join(' or ')} (raft.tls.allowed.names)`;
    return { code: 'wrongCertificate', reason };
  }

  *#hosts(): Generator<string, undefined, unknown> {
    for (const { places } of this.#peers.values()) for (const { host } of places) yield host;
    return undefined;
  }

  /** Makes one attempt, which schedules the next. */
  #connect(peer: Peer): void {
    this.#setActivity(
      peer,
      this.#options.endpoint.probe(placeOf(peer), PROBE_TIMEOUT_MS, (result) => {
        if (result === 'listening' && peer.reported === 'broken' && peer.checksLeft > 0) this.#check(peer);
        else this.#probed(peer, result);
      }),
    );
  }

  #check(peer: Peer): void {
    peer.checksLeft--;
    this.#setActivity(
      peer,
      this.#options.endpoint.check(placeOf(peer), PROBE_TIMEOUT_MS, (result) => {
        // The handshake has a longer timeout, which a slow peer may need.
        if (result === 'unreachable') peer.checksLeft = 0;
        this.#probed(peer, result);
      }),
    );
  }

  #probed(peer: Peer, result: ProbeResult): void {
    peer.refusals = result === 'refused' ? peer.refusals + 1 : 0;
    if (result === 'unreachable' && peer.loggedReason === undefined) {
      peer.loggedReason = result;
      const { host, port } = placeOf(peer);
      const message = 'No link to the peer: its address does not respond. Check its machine, DNS and firewalls';
      this.#options.log.warn({ peer: peer.brokerId, host, port }, message);
    }
    if (peer.refusals >= peer.places.length) this.#report(peer, 'refused');
    // Its process may have started again behind a network fault.
    if (result === 'unreachable' && peer.reported === 'refused') this.#report(peer, 'broken');
    if (result === 'listening' && this.#dials(peer)) this.#dial(peer);
    else this.#retryLater(peer);
  }

  #dial(peer: Peer): void {
    const { endpoint, timers, random, handshakeTimeoutMs } = this.#options;
    const context = {
      policy: this.#policy,
      timers,
      handshakeTimeoutMs: handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS,
      openStream: (address: HostPort, number: number) => endpoint.openStream(address, number),
    };
    const target = { brokerId: peer.brokerId, ...placeOf(peer) };
    const dialer = new LinkDialer(context, target, random.bytes(NONCE_BYTES), (outcome) => this.#dialed(peer, outcome));
    this.#setActivity(peer, dialer);
  }

  #dialed(peer: Peer, outcome: DialOutcome): void {
    peer.activity = undefined;
    switch (outcome.kind) {
      case 'established':
        this.#up(peer, outcome.peer, outcome.pairs);
        return;
      case 'refused':
        this.#refused(peer, outcome.by, outcome.refusal);
        if (this.#closed) return;
        // Another broker may have this address, so try the remaining ones before the long pause.
        if (REFUSAL_CODES[outcome.refusal.code] === 'rejected' && peer.place + 1 === peer.places.length) {
          this.#nextPlace(peer);
          this.#wait(peer, this.#options.rejectedRetryMs ?? REJECTED_RETRY_MS);
        } else this.#retryLater(peer);
        return;
      case 'failed':
        this.#noteFailure(peer, outcome.reason);
        this.#retryLater(peer);
        return;
      case 'fatal':
        this.#options.fatal(outcome.error);
    }
  }

  #retryLater(peer: Peer): void {
    if (this.#closed || this.#peers.get(peer.brokerId) !== peer) return;
    this.#nextPlace(peer);
    const delayMs = peer.retryMs;
    const maxMs = this.#options.retryMsMax ?? RETRY_MS_MAX;
    peer.retryMs = Math.min(maxMs, Math.max(RETRY_MS_MIN, peer.retryMs * 2));
    // Jitter keeps the survivors of a dead broker from retrying in step.
    this.#wait(peer, delayMs * (0.75 + this.#options.random.next() / 2));
  }

  #nextPlace(peer: Peer): void {
    peer.place = (peer.place + 1) % peer.places.length;
  }

  #wait(peer: Peer, delayMs: number): void {
    this.#setActivity(
      peer,
      this.#options.timers.after(delayMs, () => this.#connect(peer)),
    );
  }

  #accepted(identity: PeerIdentity, pairs: readonly StreamPair[]): void {
    const peer = this.#peers.get(identity.brokerId);
    if (peer === undefined || this.#dials(peer)) {
      destroyAll(pairs);
      return;
    }
    // The peer dialed again, so its end of the old link is gone, even if we have not noticed.
    if (peer.link !== undefined) this.#down(peer, peer.link, 'The peer opened a new link');
    // A handler may have removed the peer.
    if (this.#peers.get(identity.brokerId) === peer) this.#up(peer, identity, pairs);
    else destroyAll(pairs);
  }

  #up(peer: Peer, identity: PeerIdentity, pairs: readonly StreamPair[]): void {
    const { brokerId } = peer;
    this.#setActivity(peer, undefined);
    assert(peer.link === undefined, 'One link at a time');
    const { storeId, session, openedLsn, featureLevel, clientAddresses } = identity;
    const isEncrypted = pairs.every(({ incoming, outgoing }) => incoming.certificate && outgoing.certificate);
    const info: LinkInfo = {
      brokerId,
      storeId,
      session,
      openedLsn,
      featureLevel,
      clientAddresses,
      ...(isEncrypted ? { isEncrypted } : {}),
    };
    if (pairs.some(({ incoming, outgoing }) => incoming.ended || outgoing.ended)) {
      destroyAll(pairs);
      this.#retryLater(peer);
      return;
    }
    const link: Link = new Link(info, pairs, this.#options.budgets ?? BUDGETS, {
      message: (channel, bytes, checksum) => this.handlers.message(brokerId, channel, bytes, checksum),
      writable: (channel) => this.onWritable(brokerId, channel),
      ended: (reason) => {
        if (this.#down(peer, link, reason)) this.#connect(peer);
      },
    });
    peer.link = link;
    peer.reported = 'up';
    peer.refusals = 0;
    peer.retryMs = 0;
    peer.loggedReason = undefined;
    this.#options.log.info({ peer: brokerId, session, build: identity.build }, 'Link to the peer is up');
    this.handlers.linkUp(info);
    link.start();
  }

  /** False if the peer is no longer wanted, or has another link by now. */
  #down(peer: Peer, link: Link, reason: string): boolean {
    link.close();
    if (peer.link !== link) return false;
    peer.link = undefined;
    peer.checksLeft = CHECKS_AFTER_BREAK;
    this.#options.log.info({ peer: peer.brokerId, reason }, 'Link to the peer is down');
    this.#report(peer, 'broken');
    return !this.#closed && peer.link === undefined && this.#peers.get(peer.brokerId) === peer;
  }

  #report(peer: Peer, reason: LinkDownReason): void {
    if (peer.reported === reason) return;
    peer.reported = reason;
    this.handlers.linkDown(peer.brokerId, reason);
  }

  #noteFailure(peer: Peer, reason: string): void {
    const fields = { peer: peer.brokerId, reason };
    if (reason.startsWith(NOT_PROVED) && peer.loggedReason !== reason) {
      peer.loggedReason = reason;
      this.#options.log.warn(fields, 'No link to the peer: one of the certificates is not accepted');
    } else this.#options.log.debug(fields, 'No link to the peer yet');
  }

  #refused(peer: Peer, by: 'peer' | 'self', refusal: Refusal): void {
    if (REFUSAL_CODES[refusal.code] === 'passing') return;
    if (peer.loggedReason !== refusal.reason) {
      peer.loggedReason = refusal.reason;
      const fields = { peer: peer.brokerId, code: refusal.code, reason: refusal.reason };
      const who = by === 'self' ? 'This broker rejected the peer' : 'The peer rejected this broker';
      this.#options.log.warn(fields, `${who}: ${refusal.reason}`);
    }
    // If the peer's link is up, the rejected process was another one with the same id.
    if (peer.link === undefined) this.#report(peer, 'rejected');
    if (by === 'peer' && refusal.code === 'staleStore') this.#options.ownStoreIsStale(refusal.reason);
  }
}
