/**
 * Decides which connections make room. A connection's weight is the number of connections from its address times the
 * number with its user and client id. So a leak stands out whether it has one host or many, and one id or many.
 */
import { countBy } from '../../std/count-by.ts';
import { type Holder, heaviestOf } from '../limits/holders.ts';

/** After this long, a connection of the heaviest user counts as idle. Lighter users get proportionally longer. */
const IDLE_MS_MIN = 1000;
const IDLE_MS_MAX = 60_000;
/** Users whose weights are closer than this do not displace each other, or they would take turns for ever. */
const DISPLACING_RATIO = 4;

export interface RankedConnection {
  readonly clientHost: string;
  /** Its user and the pattern of its client id, in words. */
  readonly holder: string;
  /** Undefined while closing it would interrupt something. */
  readonly idleSinceMs: number | undefined;
}

interface Candidate<Connection> {
  readonly connection: Connection;
  readonly idleSinceMs: number;
  readonly score: number;
}

export class ConnectionRanking<Connection extends RankedConnection> {
  readonly #connections: ReadonlySet<Connection>;
  readonly #byHost: ReadonlyMap<string, number>;
  readonly #byHolder: ReadonlyMap<string, number>;
  readonly #weightMax: number;
  /** In both lists, the last one goes first. */
  readonly #idle: Candidate<Connection>[] = [];
  readonly #heaviest: Connection[];

  /** The set may change afterwards. */
  constructor(connections: ReadonlySet<Connection>, nowMs: number) {
    const all = [...connections];
    this.#connections = connections;
    this.#byHost = countBy(all, ({ clientHost }) => clientHost);
    this.#byHolder = countBy(all, ({ holder }) => holder);
    this.#weightMax = all.reduce((most, each) => Math.max(most, this.#weightOf(each)), 1);
    this.#heaviest = all.filter((each) => this.#weightOf(each) === this.#weightMax);
    for (const connection of all) {
      const { idleSinceMs = nowMs } = connection;
      const idleMs = nowMs - idleSinceMs;
      const score = (idleMs * this.#weightOf(connection)) / this.#weightMax;
      if (score >= IDLE_MS_MIN || idleMs >= IDLE_MS_MAX) this.#idle.push({ connection, idleSinceMs, score });
    }
    this.#idle.sort((some, other) => some.score - other.score);
  }

  /** The next idle connection to close. */
  takeIdle(): Connection | undefined {
    while (this.#idle.length > 0) {
      const { connection, idleSinceMs } = this.#idle.pop()!;
      if (this.#connections.has(connection) && connection.idleSinceMs === idleSinceMs) return connection;
    }
    return undefined;
  }

  /** The heaviest user's newest connection, if that user is much heavier than the newcomer's. */
  takeFor(newcomer: RankedConnection): Connection | undefined {
    if (this.#weightMax <= DISPLACING_RATIO * this.#weightOf(newcomer)) return undefined;
    while (this.#heaviest.length > 0) {
      const connection = this.#heaviest.pop()!;
      if (this.#connections.has(connection)) return connection;
    }
    return undefined;
  }

  #weightOf({ clientHost, holder }: RankedConnection): number {
    return (this.#byHost.get(clientHost) ?? 1) * (this.#byHolder.get(holder) ?? 1);
  }
}

export function heaviestClient(connections: Iterable<RankedConnection>): Holder | undefined {
  const all = [...connections];
  const client = heaviestOf(all, ({ holder }) => holder);
  if (client === undefined) return undefined;
  const own = all.filter(({ holder }) => holder === client.name);
  const host = heaviestOf(own, ({ clientHost }) => clientHost)!;
  const elsewhere = host.amount < client.amount ? ' and other addresses' : '';
  return { name: `${client.name} at ${host.name}${elsewhere}`, amount: client.amount };
}
