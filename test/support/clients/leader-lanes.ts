/** Connections to the leaders of a topic's partitions. Like a client, it refreshes metadata when a leader moves. */
import type { Connection } from '../../../src/client/connection.ts';
import { type Endpoint, openConnection, RETRY_BACKOFF_MS, requestLeaders, type TopicLeaders } from './raw-client.ts';

export interface Lane {
  readonly endpoint: Endpoint;
  readonly connection: Connection;
  /** Changes when leaders do; empty while the broker leads nothing. */
  partitions: readonly number[];
}

const NOT_LEADER_OR_FOLLOWER = 6;
const UNKNOWN_TOPIC_OR_PARTITION = 3;

export function isMoved(errorCode: number): boolean {
  return errorCode === NOT_LEADER_OR_FOLLOWER || errorCode === UNKNOWN_TOPIC_OR_PARTITION;
}

export class LeaderLanes {
  readonly #topic: string;
  readonly #connectionsPerLeader: number;
  readonly #lanes: Lane[] = [];
  readonly #onLane: (lane: Lane) => void;
  readonly #onFailure: (error: Error) => void;
  #asking: Promise<void> | undefined;
  #closed = false;

  private constructor(options: LaneOptions) {
    this.#topic = options.topic;
    this.#connectionsPerLeader = options.connectionsPerLeader ?? 1;
    this.#onLane = options.onLane;
    this.#onFailure = options.onFailure;
  }

  static async open(target: TopicLeaders, options: LaneOptions): Promise<LeaderLanes> {
    const lanes = new LeaderLanes(options);
    await lanes.#assign(target);
    return lanes;
  }

  /** Call for each rejected partition. */
  refused(errorCode: number): void {
    if (!isMoved(errorCode) || this.#asking !== undefined || this.#closed) return;
    this.#asking = this.#learn()
      .catch((error: Error) => {
        if (!this.#closed) this.#onFailure(error);
      })
      .finally(() => {
        this.#asking = undefined;
      });
  }

  close(): void {
    this.#closed = true;
    for (const { connection } of this.#lanes) connection.close();
  }

  async #learn(): Promise<void> {
    // Use a new connection, or the response would wait behind slow Produce requests.
    const connection = await openConnection(this.#lanes[0]!.endpoint);
    try {
      const { leaders } = await requestLeaders(connection, this.#topic);
      // A leaderless partition keeps its connection. Its next error refreshes again.
      const before = this.#lanes.flatMap(({ endpoint, partitions }) => partitions.map((at) => [at, endpoint] as const));
      await this.#assign({ leaders: new Map([...before, ...leaders]) });
    } finally {
      connection.close();
    }
    // Back off, because the broker's metadata may have been stale.
    await new Promise((resolve) => setTimeout(resolve, RETRY_BACKOFF_MS));
  }

  async #assign(target: TopicLeaders): Promise<void> {
    const free = new Set(this.#lanes);
    for (const { endpoint, partitions } of shareOut(target, this.#connectionsPerLeader)) {
      const known = [...free].find(
        (lane) => lane.endpoint.host === endpoint.host && lane.endpoint.port === endpoint.port,
      );
      if (known !== undefined) {
        known.partitions = partitions;
        free.delete(known);
        continue;
      }
      const lane: Lane = { endpoint, partitions, connection: await openConnection(endpoint) };
      if (this.#closed) return lane.connection.close();
      this.#lanes.push(lane);
      this.#onLane(lane);
    }
    for (const lane of free) lane.partitions = [];
  }
}

export interface LaneOptions {
  readonly topic: string;
  /** They share the leader's partitions. The default is 1. */
  readonly connectionsPerLeader?: number | undefined;
  readonly onLane: (lane: Lane) => void;
  /** Called if fetching metadata or connecting to a new leader fails. */
  readonly onFailure: (error: Error) => void;
}

/** Distributes each leader's partitions over its connections. Every connection gets at least one. */
export function shareOut(
  { leaders }: TopicLeaders,
  connectionsPerLeader: number,
): { endpoint: Endpoint; partitions: number[] }[] {
  const byLeader = new Map<string, { endpoint: Endpoint; partitions: number[] }>();
  for (const [partition, endpoint] of leaders) {
    const key = `${endpoint.host}:${endpoint.port}`;
    const entry = byLeader.get(key) ?? { endpoint, partitions: [] };
    entry.partitions.push(partition);
    byLeader.set(key, entry);
  }
  return [...byLeader.values()].flatMap(({ endpoint, partitions }) =>
    Array.from({ length: Math.min(connectionsPerLeader, partitions.length) }, (_, at) => ({
      endpoint,
      partitions: partitions.filter((_, i) => i % connectionsPerLeader === at),
    })),
  );
}
