/**
 * Admission control, from accept until the client is authenticated:
 *
 *     counted → queued, unread → TLS handshake → served → authenticated
 *
 * A handshake takes about 1 ms on the event loop that also sends Raft heartbeats. So reconnection storms are paced, and
 * no address can fill all slots with connections that never authenticate.
 */

import type { Clock, TimerHandle, Timers } from '../../std/environment.ts';
import type { Socket, SocketHandlers } from '../../std/network.ts';
import { RateLimit } from '../../std/rate-limit.ts';
import { clientName } from '../limits/holders.ts';
import { LimitMeter } from '../limits/limit-meter.ts';
import { parseAddress } from '../security/ip-address.ts';
import { UNAUTHENTICATED_CONNECTIONS } from './connection-limits.ts';
import { heaviestClient } from './connection-ranking.ts';
import { ConnectionSlots, type SlotHolder, type SlotLimits } from './connection-slots.ts';
import type { RateLimitedLog } from './rate-limited-log.ts';
import type { RequestObserver } from './request-observer.ts';
import { type Waiting, WaitingLine } from './waiting-line.ts';

/** Clients time out sooner. */
const WAIT_MS_MAX = 60_000;
/** The burst, as a fraction of the rate per second. It is small so that an overloaded broker starts fewer. */
const HANDSHAKES_AT_ONCE = 0.05;
/** How often to check for a free slot while the limit on unauthenticated connections is reached. */
const FULL_RETRY_MS = 20;

export interface AdmissionLimits extends SlotLimits {
  readonly connectionsPerAddressMax: number;
  /** By address. */
  readonly addressLimits: ReadonlyMap<string, number>;
  readonly connectionsPerSecond: number;
  readonly handshakesPerSecond: number;
  readonly unauthenticatedMax: number;
  readonly authenticationMs: number;
}

export interface AdmissionOptions {
  readonly name: string;
  readonly isTls: boolean;
  readonly connectionsMax: number;
  readonly connectionsPerSecond: number;
}

export interface Served extends SocketHandlers, Pick<SlotHolder, 'holder' | 'idleSinceMs' | 'isTool'> {
  readonly isAuthenticated: boolean;
  close(reason: string): void;
  destroy(): void;
}

export interface ArrivalOptions {
  readonly limits: AdmissionLimits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: RateLimitedLog;
  readonly observer: RequestObserver;
  /** The throttle time from the address's connection quota; 0 admits the client. */
  quotaWaitMs?(host: string): number;
}

/** The admission state of one listener. */
export class ListenerAdmission {
  readonly name: string;
  readonly isTls: boolean;
  readonly connectionsMax: number;
  readonly rate: RateLimit;
  readonly line = new WaitingLine<IncomingConnection>();
  /** Returns undefined if the client was rejected and its socket closed. */
  readonly serve: (visitor: IncomingConnection) => Served | undefined;

  constructor(
    { name, isTls, connectionsMax, connectionsPerSecond }: AdmissionOptions,
    serve: ListenerAdmission['serve'],
  ) {
    this.name = name;
    this.isTls = isTls;
    this.connectionsMax = connectionsMax;
    this.rate = new RateLimit(connectionsPerSecond, connectionsPerSecond);
    this.serve = serve;
  }
}

/** A connection being admitted. Once it is served, this only holds its slot in the connection counts. */
export class IncomingConnection implements Waiting, SlotHolder, SocketHandlers {
  readonly socket: Socket;
  readonly door: ListenerAdmission;
  readonly clientHost: string;
  readonly group: string;
  readonly arrivedMs: number;
  readonly #leave: (visitor: IncomingConnection) => void;
  /** Bytes that arrived although the socket was paused. */
  readonly pieces: Uint8Array[] = [];
  /** When its handshake or authentication began. */
  beganMs = 0;
  served: Served | undefined;
  isGone = false;
  /** Closed by the broker, so a handshake failure need not be logged. */
  isDropped = false;

  constructor(
    socket: Socket,
    door: ListenerAdmission,
    { nowMs, leave }: { nowMs: number; leave: (visitor: IncomingConnection) => void },
  ) {
    this.socket = socket;
    this.door = door;
    this.clientHost = socket.remoteAddress.replace(/:\d+$/, '');
    this.group = addressGroup(this.clientHost);
    this.arrivedMs = nowMs;
    this.#leave = leave;
  }

  get holder(): string {
    return this.served?.holder ?? clientName({});
  }

  get idleSinceMs(): number | undefined {
    return this.served?.idleSinceMs;
  }

  get isTool(): boolean {
    return this.served?.isTool === true;
  }

  data(chunk: Uint8Array): void {
    this.pieces.push(chunk);
  }

  closed(): void {
    this.#leave(this);
  }
}

export class ConnectionAdmission {
  readonly slots: ConnectionSlots<IncomingConnection>;
  readonly unauthenticatedMeter: LimitMeter;
  readonly #options: ArrivalOptions;
  readonly #addressLimits: ReadonlyMap<string, number>;
  readonly #creations: RateLimit;
  readonly #handshakes: RateLimit;
  readonly #doors = new Set<ListenerAdmission>();
  /** The oldest first. */
  readonly #waiting = new Set<IncomingConnection>();
  /** In handshake or authentication, oldest first. May include some that have just finished. */
  readonly #unauthenticated = new Set<IncomingConnection>();
  handshakesDone = 0;
  handshakesFailed = 0;
  #nextTurn: TimerHandle | undefined;

  constructor(options: ArrivalOptions) {
    const { limits, clock } = options;
    const { addressLimits, connectionsPerSecond, handshakesPerSecond } = limits;
    this.#options = options;
    this.#addressLimits = new Map(Array.from(addressLimits, ([host, limit]) => [addressGroup(host), limit]));
    this.#creations = new RateLimit(connectionsPerSecond, connectionsPerSecond);
    this.#handshakes = new RateLimit(handshakesPerSecond, Math.max(1, handshakesPerSecond * HANDSHAKES_AT_ONCE));
    this.slots = new ConnectionSlots({
      limits,
      clock,
      waiting: this.#waiting,
      addressMax: (group) => this.#addressLimits.get(group) ?? limits.connectionsPerAddressMax,
      evict: (visitor, reason) => this.#drop(visitor, reason),
      reject: (visitor, limit) => this.#reject(visitor, limit),
    });
    this.unauthenticatedMeter = new LimitMeter(UNAUTHENTICATED_CONNECTIONS, clock, () => {
      this.#forgetAuthenticated();
      const visitors = this.#unauthenticated;
      return { used: visitors.size, max: limits.unauthenticatedMax, heaviest: () => heaviestClient(visitors) };
    });
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  arrive(socket: Socket, door: ListenerAdmission): void {
    const nowMs = this.#options.clock.monotonicMs();
    const visitor = new IncomingConnection(socket, door, { nowMs, leave: (gone) => this.leave(gone) });
    this.slots.admit(visitor);
    if (visitor.isGone) return;
    this.#doors.add(door);
    socket.handlers = visitor;
    const heldMs = this.#options.quotaWaitMs?.(visitor.clientHost) ?? 0;
    if (heldMs > 0) {
      this.#hold(visitor, heldMs);
      return;
    }
    if (door.line.isEmpty && this.#waitMs(door, nowMs) === 0 && this.#admissionFilter()(visitor.group)) {
      this.#begin(visitor, nowMs);
      return;
    }
    if (!door.isTls) socket.pause();
    door.line.add(visitor);
    this.#waiting.add(visitor);
    this.#scheduleTurn();
  }

  /** Closes the connection only after a delay, because a rejected client reconnects immediately. */
  #hold(visitor: IncomingConnection, heldMs: number): void {
    if (!visitor.door.isTls) visitor.socket.pause();
    this.#waiting.add(visitor);
    this.#options.timers.after(Math.min(heldMs, WAIT_MS_MAX), () => {
      if (!visitor.isGone) this.#drop(visitor, 'The address exceeded its connection_creation_rate quota');
    });
  }

  /** Call when any connection closes, served or not. */
  leave(visitor: IncomingConnection): void {
    if (visitor.isGone) return;
    visitor.isGone = true;
    if (this.#waiting.delete(visitor)) visitor.door.line.remove(visitor);
    this.#unauthenticated.delete(visitor);
    this.slots.release(visitor);
  }

  /** Closes connections that have timed out. */
  sweep(nowMs: number): void {
    this.slots.sweep(nowMs);
    for (const visitor of this.#waiting) {
      if (nowMs - visitor.arrivedMs <= WAIT_MS_MAX) break;
      this.#drop(visitor, 'Timed out in the admission queue');
    }
    this.#forgetAuthenticated();
    for (const visitor of this.#unauthenticated) {
      if (nowMs - visitor.beganMs <= this.#options.limits.authenticationMs) break;
      this.#drop(visitor, 'Authentication timed out (connection.authentication.timeout.ms)');
    }
  }

  /** Closes all connections that are not served yet. */
  close(): void {
    this.#nextTurn?.cancel();
    for (const visitor of [...this.#waiting, ...this.#unauthenticated]) {
      if (visitor.served !== undefined) continue;
      visitor.isDropped = true;
      visitor.socket.destroy();
      this.leave(visitor);
    }
  }

  #reject(visitor: IncomingConnection, limit: object): void {
    const { observer, log } = this.#options;
    observer.connectionRefused();
    log.warn({ client: visitor.socket.remoteAddress, ...limit }, 'Rejecting a connection above the limit');
    visitor.isDropped = true;
    (visitor.served ?? visitor.socket).destroy();
    this.leave(visitor);
  }

  /** Time until the rate limits admit the listener's next client. */
  #waitMs(door: ListenerAdmission, nowMs: number): number {
    const handshakeMs = door.isTls ? this.#handshakes.waitMs(nowMs) : 0;
    return Math.max(this.#creations.waitMs(nowMs), door.rate.waitMs(nowMs), handshakeMs);
  }

  #begin(visitor: IncomingConnection, nowMs: number): void {
    const { socket, door } = visitor;
    this.#creations.take(nowMs);
    door.rate.take(nowMs);
    visitor.beganMs = nowMs;
    if (socket.secure === undefined) {
      this.#serve(visitor);
      return;
    }
    this.#handshakes.take(nowMs);
    this.#watch(visitor);
    socket.secure((failure) => {
      if (failure === undefined) {
        this.handshakesDone++;
        if (visitor.isGone) socket.destroy();
        else this.#serve(visitor);
        return;
      }
      // The failure is often reported after the socket has closed.
      if (failure !== '') {
        this.handshakesFailed++;
        const fields = { client: socket.remoteAddress, reason: failure };
        if (!visitor.isDropped) this.#options.log.warn(fields, 'The TLS handshake with a client failed');
      }
      this.leave(visitor);
    });
  }

  #serve(visitor: IncomingConnection): void {
    const served = visitor.door.serve(visitor);
    if (served === undefined) {
      this.leave(visitor);
      return;
    }
    visitor.served = served;
    if (served.isAuthenticated) this.#unauthenticated.delete(visitor);
    else if (!this.#unauthenticated.has(visitor)) this.#watch(visitor);
    for (const piece of visitor.pieces.splice(0)) served.data(piece);
  }

  /** Which addresses may start another unauthenticated connection, if need be by eviction ({@link #watch}). */
  #admissionFilter(): (group: string) => boolean {
    const { unauthenticatedMax } = this.#options.limits;
    if (this.#unauthenticated.size >= unauthenticatedMax) this.#forgetAuthenticated();
    if (this.#unauthenticated.size < unauthenticatedMax) return () => true;
    const groups = this.#unauthenticatedByGroup();
    const most = Math.max(...Array.from(groups.values(), ({ length }) => length));
    // Without the + 1, two addresses whose counts differ by one would keep evicting each other.
    return (group) => !groups.has(group) || groups.get(group)!.length + 1 < most;
  }

  /** Tracks an unauthenticated connection. At the limit, evicts the oldest from the address with the most. */
  #watch(visitor: IncomingConnection): void {
    if (this.#unauthenticated.size >= this.#options.limits.unauthenticatedMax) {
      const [oldest] = [...this.#unauthenticatedByGroup().values()].reduce((most, group) =>
        group.length > most.length ? group : most,
      );
      this.unauthenticatedMeter.evicted();
      this.#drop(oldest!, 'Too many unauthenticated connections (connections.unauthenticated.max)');
    }
    this.#unauthenticated.add(visitor);
  }

  /** Oldest first within each group. */
  #unauthenticatedByGroup(): ReadonlyMap<string, readonly IncomingConnection[]> {
    const groups = new Map<string, IncomingConnection[]>();
    for (const visitor of this.#unauthenticated) {
      const group = groups.get(visitor.group);
      if (group === undefined) groups.set(visitor.group, [visitor]);
      else group.push(visitor);
    }
    return groups;
  }

  #forgetAuthenticated(): void {
    for (const visitor of this.#unauthenticated)
      if (visitor.served?.isAuthenticated === true) this.#unauthenticated.delete(visitor);
  }

  #drop(visitor: IncomingConnection, reason: string): void {
    visitor.isDropped = true;
    if (visitor.served !== undefined) visitor.served.close(reason);
    else {
      const client = visitor.socket.remoteAddress;
      this.#options.log.warn({ event: 'client-dropped', client, reason }, 'Closing a client connection');
      visitor.socket.destroy();
    }
    this.leave(visitor);
  }

  #scheduleTurn(soonestMs = 1): void {
    if (this.#nextTurn !== undefined) return;
    const { clock, timers } = this.#options;
    let waitMs = Number.POSITIVE_INFINITY;
    const nowMs = clock.monotonicMs();
    for (const door of this.#doors) {
      if (!door.line.isEmpty) waitMs = Math.min(waitMs, this.#waitMs(door, nowMs));
    }
    if (waitMs === Number.POSITIVE_INFINITY) return;
    this.#nextTurn = timers.after(Math.max(soonestMs, waitMs), () => {
      this.#nextTurn = undefined;
      const hasRoom = this.#takeTurns(clock.monotonicMs());
      this.#scheduleTurn(hasRoom ? 1 : FULL_RETRY_MS);
    });
  }

  /** Admits queued clients. Returns false if the limit on unauthenticated connections blocked any. */
  #takeTurns(nowMs: number): boolean {
    let hasRoom = true;
    for (const door of this.#doors) {
      while (!door.line.isEmpty && this.#waitMs(door, nowMs) === 0) {
        const visitor = door.line.next(this.#admissionFilter());
        if (visitor === undefined) {
          hasRoom = door.line.isEmpty;
          break;
        }
        this.#waiting.delete(visitor);
        if (!door.isTls) visitor.socket.resume();
        this.#begin(visitor, nowMs);
      }
    }
    return hasRoom;
  }
}

const IPV4_MAPPED = 0xffffn;

/**
 * The key for per-IP limits: an IPv4 address, or an IPv6 /64, since one client can own a whole /64. `host` has no port.
 * If it is not an IP address, it is its own group.
 */
function addressGroup(host: string): string {
  const address = parseAddress(host);
  if (address === undefined) return host;
  return `${address >> 32n === IPV4_MAPPED ? address : address >> 64n}`;
}
