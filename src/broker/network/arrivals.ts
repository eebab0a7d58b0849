/**
 * The way in, from the moment that a client has connected until it is known who it is:
 *
 *     counted → waits unread for its turn → TLS handshake → served → logged in
 *
 * A handshake takes a millisecond of the event loop that also carries the heartbeats between brokers. So after a failure that ends ten thousand connections, clients come back one after the other, and nobody
 * can take up everything with connections that come to nothing.
 */
import type { Clock, TimerHandle, Timers } from '../../std/environment.ts';
import type { Socket, SocketHandlers } from '../../std/network.ts';
import { RateLimit } from '../../std/rate-limit.ts';
import { addressGroup } from './address-group.ts';
import type { RateLimitedLog } from './rate-limited-log.ts';
import type { RequestObserver } from './request-observer.ts';
import { type Waiting, WaitingLine } from './waiting-line.ts';

/** Clients give up before. */
const WAIT_MS_MAX = 60_000;
/** Of the handshakes of a second. Few, so that a broker that has more to do than its core can begins fewer. */
const HANDSHAKES_AT_ONCE = 0.05;
/** Until it is looked again whether somebody has proved who he is. */
const FULL_RETRY_MS = 20;

export interface ArrivalLimits {
  readonly connectionsMax: number;
  readonly connectionsPerAddressMax: number;
  /** By address. */
  readonly addressLimits: ReadonlyMap<string, number>;
  readonly connectionsPerSecond: number;
  readonly handshakesPerSecond: number;
  readonly unauthenticatedMax: number;
  readonly authenticationMs: number;
}

export interface DoorOptions {
  readonly isTls: boolean;
  readonly connectionsMax: number;
  readonly connectionsPerSecond: number;
}

/** A connection that is served, as far as this file knows it. */
export interface Served extends SocketHandlers {
  readonly isAuthenticated: boolean;
  close(reason: string): void;
}

export interface ArrivalOptions {
  readonly limits: ArrivalLimits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: RateLimitedLog;
  readonly observer: RequestObserver;
  /** By its quota: how long a client has to wait that comes from this address; 0: it may come in. */
  quotaWaitMs?(host: string): number;
}

/** One listener. */
export class Door {
  readonly isTls: boolean;
  readonly connectionsMax: number;
  readonly rate: RateLimit;
  readonly line = new WaitingLine<Visitor>();
  /** Serves a client; undefined: it is refused, and was closed. */
  readonly serve: (visitor: Visitor) => Served | undefined;
  count = 0;

  constructor({ isTls, connectionsMax, connectionsPerSecond }: DoorOptions, serve: Door['serve']) {
    this.isTls = isTls;
    this.connectionsMax = connectionsMax;
    this.rate = new RateLimit(connectionsPerSecond, connectionsPerSecond);
    this.serve = serve;
  }
}

/** A client on its way in; once it is served, what is left of it is its place in the counts. */
export class Visitor implements Waiting, SocketHandlers {
  readonly socket: Socket;
  readonly door: Door;
  readonly group: string;
  readonly arrivedMs: number;
  readonly #leave: (visitor: Visitor) => void;
  /** What came although the socket was paused. */
  readonly pieces: Uint8Array[] = [];
  /** Of its handshake or login. */
  beganMs = 0;
  served: Served | undefined;
  isGone = false;
  /** By us, and the log has it. */
  isDropped = false;

  constructor(socket: Socket, door: Door, { nowMs, leave }: { nowMs: number; leave: (visitor: Visitor) => void }) {
    this.socket = socket;
    this.door = door;
    this.group = addressGroup(socket.remoteAddress.replace(/:\d+$/, ''));
    this.arrivedMs = nowMs;
    this.#leave = leave;
  }

  data(chunk: Uint8Array): void {
    this.pieces.push(chunk);
  }

  closed(): void {
    this.#leave(this);
  }
}

export class Arrivals {
  readonly #options: ArrivalOptions;
  readonly #addressLimits: ReadonlyMap<string, number>;
  readonly #creations: RateLimit;
  readonly #handshakes: RateLimit;
  readonly #doors = new Set<Door>();
  readonly #counts = new Map<string, number>();
  /** The oldest first. */
  readonly #waiting = new Set<Visitor>();
  /** Whose handshake or login has begun; the oldest first. Some may have finished since the last look. */
  readonly #unproven = new Set<Visitor>();
  handshakesDone = 0;
  handshakesFailed = 0;
  #count = 0;
  #nextTurn: TimerHandle | undefined;

  constructor(options: ArrivalOptions) {
    const { addressLimits, connectionsPerSecond, handshakesPerSecond } = options.limits;
    this.#options = options;
    this.#addressLimits = new Map(Array.from(addressLimits, ([host, limit]) => [addressGroup(host), limit]));
    this.#creations = new RateLimit(connectionsPerSecond, connectionsPerSecond);
    this.#handshakes = new RateLimit(handshakesPerSecond, Math.max(1, handshakesPerSecond * HANDSHAKES_AT_ONCE));
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  arrive(socket: Socket, door: Door): void {
    const nowMs = this.#options.clock.monotonicMs();
    const visitor = new Visitor(socket, door, { nowMs, leave: (gone) => this.leave(gone) });
    const refusal = this.#refuse(visitor);
    if (refusal !== undefined) {
      const { observer, log } = this.#options;
      observer.connectionRefused();
      log.warn({ client: socket.remoteAddress, ...refusal }, 'Refusing a connection above the limit');
      socket.destroy();
      return;
    }
    this.#doors.add(door);
    this.#count++;
    door.count++;
    this.#counts.set(visitor.group, (this.#counts.get(visitor.group) ?? 0) + 1);
    socket.handlers = visitor;
    const heldMs = this.#options.quotaWaitMs?.(socket.remoteAddress.replace(/:\d+$/, '')) ?? 0;
    if (heldMs > 0) {
      this.#hold(visitor, heldMs);
      return;
    }
    if (door.line.isEmpty && this.#waitMs(door, nowMs) === 0 && this.#whoMayBegin()(visitor.group)) {
      this.#begin(visitor, nowMs);
      return;
    }
    if (!door.isTls) socket.pause();
    door.line.add(visitor);
    this.#waiting.add(visitor);
    this.#scheduleTurn();
  }

  /** Not served, and closed late: a client that is refused at once comes again at once. */
  #hold(visitor: Visitor, heldMs: number): void {
    if (!visitor.door.isTls) visitor.socket.pause();
    this.#waiting.add(visitor);
    this.#options.timers.after(Math.min(heldMs, WAIT_MS_MAX), () => {
      if (!visitor.isGone) this.#drop(visitor, 'Its address makes more connections than its quota allows');
    });
  }

  /** The connection is gone; also called for those that were served. */
  leave(visitor: Visitor): void {
    if (visitor.isGone) return;
    visitor.isGone = true;
    if (this.#waiting.delete(visitor)) visitor.door.line.remove(visitor);
    this.#unproven.delete(visitor);
    this.#count--;
    visitor.door.count--;
    const rest = this.#counts.get(visitor.group)! - 1;
    if (rest === 0) this.#counts.delete(visitor.group);
    else this.#counts.set(visitor.group, rest);
  }

  /** Closes who takes too long. */
  sweep(nowMs: number): void {
    for (const visitor of this.#waiting) {
      if (nowMs - visitor.arrivedMs <= WAIT_MS_MAX) break;
      this.#drop(visitor, 'Others came in before it for too long');
    }
    this.#forgetProven();
    for (const visitor of this.#unproven) {
      if (nowMs - visitor.beganMs <= this.#options.limits.authenticationMs) break;
      this.#drop(visitor, 'It took too long to prove who it is (connection.authentication.timeout.ms)');
    }
  }

  /** Nobody comes in any more. */
  close(): void {
    this.#nextTurn?.cancel();
    for (const visitor of [...this.#waiting, ...this.#unproven]) {
      if (visitor.served !== undefined) continue;
      visitor.isDropped = true;
      visitor.socket.destroy();
      this.leave(visitor);
    }
  }

  #refuse({ door, group }: Visitor): object | undefined {
    const { connectionsMax, connectionsPerAddressMax } = this.#options.limits;
    const perAddressMax = this.#addressLimits.get(group) ?? connectionsPerAddressMax;
    if ((this.#counts.get(group) ?? 0) >= perAddressMax) return { 'max.connections.per.ip': perAddressMax };
    if (door.count >= door.connectionsMax) return { connectionsMax: door.connectionsMax };
    if (this.#count < connectionsMax) return undefined;
    // Who has waited longest has most likely left, which nobody sees as long as nothing is read.
    const [oldest] = this.#waiting;
    if (oldest === undefined) return { connectionsMax };
    this.#drop(oldest, 'Others need its place');
    return undefined;
  }

  /** Until the next client of a listener may begin. */
  #waitMs(door: Door, nowMs: number): number {
    const handshakeMs = door.isTls ? this.#handshakes.waitMs(nowMs) : 0;
    return Math.max(this.#creations.waitMs(nowMs), door.rate.waitMs(nowMs), handshakeMs);
  }

  #begin(visitor: Visitor, nowMs: number): void {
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
      // The reason often comes after the end of the connection.
      if (failure !== '') {
        this.handshakesFailed++;
        const fields = { client: socket.remoteAddress, reason: failure };
        if (!visitor.isDropped) this.#options.log.warn(fields, 'A client can not connect');
      }
      this.leave(visitor);
    });
  }

  #serve(visitor: Visitor): void {
    const served = visitor.door.serve(visitor);
    if (served === undefined) {
      this.leave(visitor);
      return;
    }
    visitor.served = served;
    if (served.isAuthenticated) this.#unproven.delete(visitor);
    else if (!this.#unproven.has(visitor)) this.#watch(visitor);
    for (const piece of visitor.pieces.splice(0)) served.data(piece);
  }

  /** Whose addresses have room for one more client that nobody knows yet. One that has fewer of them than another always has, see {@link #watch}. */
  #whoMayBegin(): (group: string) => boolean {
    const { unauthenticatedMax } = this.#options.limits;
    if (this.#unproven.size >= unauthenticatedMax) this.#forgetProven();
    if (this.#unproven.size < unauthenticatedMax) return () => true;
    const groups = this.#unprovenByGroup();
    const most = Math.max(...Array.from(groups.values(), ({ length }) => length));
    // Addresses that are one apart would take turns in closing each other's clients.
    return (group) => !groups.has(group) || groups.get(group)!.length + 1 < most;
  }

  /** Puts a client on the clock. When there are too many, the address that has most of them gives its oldest up. */
  #watch(visitor: Visitor): void {
    if (this.#unproven.size >= this.#options.limits.unauthenticatedMax) {
      const [oldest] = [...this.#unprovenByGroup().values()].reduce((most, group) =>
        group.length > most.length ? group : most,
      );
      this.#drop(oldest!, 'Too many clients have not proved who they are (connections.unauthenticated.max)');
    }
    this.#unproven.add(visitor);
  }

  /** The oldest of each first. */
  #unprovenByGroup(): ReadonlyMap<string, readonly Visitor[]> {
    const groups = new Map<string, Visitor[]>();
    for (const visitor of this.#unproven) {
      const group = groups.get(visitor.group);
      if (group === undefined) groups.set(visitor.group, [visitor]);
      else group.push(visitor);
    }
    return groups;
  }

  #forgetProven(): void {
    for (const visitor of this.#unproven) if (visitor.served?.isAuthenticated === true) this.#unproven.delete(visitor);
  }

  #drop(visitor: Visitor, reason: string): void {
    visitor.isDropped = true;
    if (visitor.served !== undefined) visitor.served.close(reason);
    else {
      this.#options.log.warn({ client: visitor.socket.remoteAddress, reason }, 'Closing the connection of a client');
      visitor.socket.destroy();
    }
    this.leave(visitor);
  }

  /** Comes back when the next may come in. */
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

  /** Lets in who may come now. False: others have to prove first who they are. */
  #takeTurns(nowMs: number): boolean {
    let hasRoom = true;
    for (const door of this.#doors) {
      while (!door.line.isEmpty && this.#waitMs(door, nowMs) === 0) {
        const visitor = door.line.next(this.#whoMayBegin());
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
