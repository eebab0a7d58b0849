/**
 * Enforces the limits on the number of connections: per address, per listener and per broker.
 *
 * At a limit, an idle connection makes room. If none is idle, the newcomer waits in a small reserve until its first
 * request shows who it is. Flotilla's tools may stay there, a light user displaces the heaviest, and others are
 * rejected.
 */
import type { Clock } from '../../std/environment.ts';
import { heaviestOf } from '../limits/holders.ts';
import { fullest, LimitMeter, type Usage } from '../limits/limit-meter.ts';
import { ADDRESS_CONNECTIONS, CONNECTIONS } from './connection-limits.ts';
import { ConnectionRanking, heaviestClient, type RankedConnection } from './connection-ranking.ts';

/** Ranking takes about a microsecond per connection, so reusing it for this long keeps its cost near 1%. */
const RANKING_MS_PER_CONNECTION = 0.1;
/** How long a connection in the reserve has for its first request. */
const RESERVE_MS_MAX = 5000;
const FEW_DESCRIPTORS = {
  cause: 'The limit of open files has lowered max.connections, and a program may not disconnect its clients',
  remedy: 'Let that program reuse its clients, or start the broker with a higher limit (ulimit -n, LimitNOFILE)',
};

export interface SlotLimits {
  readonly connectionsMax: number;
  /** The limit of open files has lowered `connectionsMax`. */
  readonly lacksDescriptors?: boolean;
  /** How many connections may exceed the limits. */
  readonly reserve: number;
}

export interface SlotHolder extends RankedConnection {
  /** The key of its address. */
  readonly group: string;
  readonly door: { readonly name: string; readonly connectionsMax: number };
  readonly arrivedMs: number;
  readonly isTool: boolean;
}

interface SlotOptions<Connection> {
  readonly limits: SlotLimits;
  readonly clock: Clock;
  addressMax(group: string): number;
  /** Those that are queued for admission, the oldest first. */
  readonly waiting: ReadonlySet<Connection>;
  /** Both close the connection and release its slot. */
  evict(connection: Connection, reason: string): void;
  reject(connection: Connection, limit: object): void;
}

/** The connections that count against one limit. */
interface Scope<Connection extends RankedConnection> {
  readonly members: Set<Connection>;
  readonly max: number;
  readonly meter: LimitMeter;
  readonly subject?: string;
  ranked?: { readonly ranking: ConnectionRanking<Connection>; readonly untilMs: number };
}

export class ConnectionSlots<Connection extends SlotHolder> {
  readonly meters: readonly LimitMeter[];
  readonly #options: SlotOptions<Connection>;
  readonly #addressMeter: LimitMeter;
  readonly #broker: Scope<Connection>;
  readonly #listeners = new Map<string, Scope<Connection>>();
  readonly #addresses = new Map<string, Scope<Connection>>();
  /** With the limit that each one exceeds, the oldest first. */
  readonly #reserve = new Map<Connection, Scope<Connection>>();

  constructor(options: SlotOptions<Connection>) {
    const { clock, limits } = options;
    const meter = new LimitMeter(CONNECTIONS, clock, () => this.#fullest([this.#broker, ...this.#listeners.values()]));
    this.#options = options;
    this.#broker = { members: new Set(), max: limits.connectionsMax, meter };
    this.#addressMeter = new LimitMeter(ADDRESS_CONNECTIONS, clock, () => this.#fullest(this.#addresses.values()));
    this.meters = [meter, this.#addressMeter];
  }

  /** Gives the connection a slot or a place in the reserve, or rejects it. */
  admit(connection: Connection): void {
    const { reserve } = this.#options.limits;
    const full = this.#take(connection, (scope) => this.#rankingOf(scope).takeIdle() ?? this.#longestWaiting(scope));
    if (full === undefined) return;
    // A limit of 0 bans an address.
    if (full.max === 0 || reserve === 0) return this.#reject(connection, full);
    if (this.#reserve.size >= reserve) this.#makeRoomInReserve();
    this.#reserve.set(connection, full);
  }

  /** To be called before the first request of an authenticated client is handled. */
  identified(connection: Connection): void {
    if (!this.#reserve.has(connection) || connection.isTool) return;
    this.#reserve.delete(connection);
    const full = this.#take(connection, (scope) => this.#rankingOf(scope).takeFor(connection));
    if (full !== undefined) this.#reject(connection, full);
  }

  release(connection: Connection): void {
    const address = this.#addresses.get(connection.group);
    address?.members.delete(connection);
    if (address?.members.size === 0) this.#addresses.delete(connection.group);
    this.#listeners.get(connection.door.name)?.members.delete(connection);
    this.#broker.members.delete(connection);
    this.#reserve.delete(connection);
  }

  /** Moves connections out of the reserve, and drops old rankings, which would keep closed connections in memory. */
  sweep(nowMs: number): void {
    for (const connection of this.#reserve.keys()) {
      const full = this.#take(connection, () => undefined);
      if (full === undefined) this.#reserve.delete(connection);
      else if (!connection.isTool && nowMs - connection.arrivedMs > RESERVE_MS_MAX) this.#reject(connection, full);
    }
    for (const scope of [this.#broker, ...this.#listeners.values(), ...this.#addresses.values()]) {
      if (scope.ranked !== undefined && nowMs >= scope.ranked.untilMs) delete scope.ranked;
    }
  }

  /** Takes a slot in all of the connection's scopes, or returns the scope in which `choose` found no one to evict. */
  #take(
    connection: Connection,
    choose: (scope: Scope<Connection>) => Connection | undefined,
  ): Scope<Connection> | undefined {
    const address = this.#addressOf(connection);
    const listener = this.#listenerOf(connection);
    const scopes = [address, listener, this.#broker];
    for (const scope of scopes) {
      if (scope.members.size < scope.max) continue;
      const evicted = choose(scope);
      if (evicted === undefined) return scope;
      scope.meter.evicted();
      this.#options.evict(evicted, `The connection made room for a new one (${scope.meter.limit.setBy})`);
    }
    for (const { members } of scopes) members.add(connection);
    this.#addresses.set(connection.group, address);
    this.#listeners.set(connection.door.name, listener);
    return undefined;
  }

  #addressOf({ group, clientHost }: Connection): Scope<Connection> {
    const max = this.#options.addressMax(group);
    const subject = `Address ${clientHost}`;
    return this.#addresses.get(group) ?? { members: new Set(), max, meter: this.#addressMeter, subject };
  }

  #listenerOf({ door: { name, connectionsMax: max } }: Connection): Scope<Connection> {
    const subject = `Listener ${name}`;
    return this.#listeners.get(name) ?? { members: new Set(), max, meter: this.#broker.meter, subject };
  }

  #rankingOf(scope: Scope<Connection>): ConnectionRanking<Connection> {
    const nowMs = this.#options.clock.monotonicMs();
    if (scope.ranked === undefined || nowMs >= scope.ranked.untilMs) {
      const untilMs = nowMs + scope.members.size * RANKING_MS_PER_CONNECTION;
      scope.ranked = { ranking: new ConnectionRanking(scope.members, nowMs), untilMs };
    }
    return scope.ranked.ranking;
  }

  /** It has most likely disconnected, which cannot be seen while its socket is not read. */
  #longestWaiting({ meter, members }: Scope<Connection>): Connection | undefined {
    if (meter === this.#addressMeter) return undefined;
    for (const connection of this.#options.waiting) if (members.has(connection)) return connection;
    return undefined;
  }

  /** Rejects the oldest connection of the address with the most. Tools go only if they hold most of the reserve. */
  #makeRoomInReserve(): void {
    const all = [...this.#reserve.keys()];
    const unknown = all.filter(({ isTool }) => !isTool);
    const candidates = 2 * unknown.length >= all.length ? unknown : all;
    const { name } = heaviestOf(candidates, ({ group }) => group)!;
    const oldest = candidates.find(({ group }) => group === name)!;
    this.#reject(oldest, this.#reserve.get(oldest)!);
  }

  #reject(connection: Connection, { meter, max }: Scope<Connection>): void {
    meter.rejected(`${connection.holder} at ${connection.clientHost}`);
    const limit = meter === this.#addressMeter ? { 'max.connections.per.ip': max } : { connectionsMax: max };
    this.#options.reject(connection, limit);
  }

  #fullest(scopes: Iterable<Scope<Connection>>): Usage | undefined {
    return fullest(
      Array.from(scopes, (scope) => ({
        used: scope.members.size,
        max: scope.max,
        // Once most connections have closed, the heaviest of the rest is not the one that reached the limit.
        heaviest: () => (2 * scope.members.size >= scope.max ? heaviestClient(scope.members) : undefined),
        ...(scope.subject !== undefined && { subject: scope.subject }),
        ...(scope === this.#broker && this.#options.limits.lacksDescriptors && { finding: FEW_DESCRIPTORS }),
      })),
    );
  }
}
