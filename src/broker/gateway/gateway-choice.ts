/**
 * Which broker is a client's gateway. Brokers may disagree: each Metadata response is safe by itself, because it names
 * one broker for everything.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { MetadataResponse } from '../../kafka-protocol/messages/metadata.ts';
import { type BrokerId, brokerId } from '../../std/brands.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Clock } from '../../std/environment.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { hostCount, hostsOf } from '../cluster/placement/hosts.ts';
import type { RequestContext } from '../network/dispatch.ts';
import type { PeerCalls } from './peer-calls.ts';

/** Brokers detect failures and recoveries at different times, so shorter differences in reach are ignored. */
const SETTLING_MS = 750;
/** A broker that is stopping or was killed is gone within this time. */
const LEAVING_MS = 3_000;

type Asker = Pick<RequestContext, 'clientHost' | 'clientId' | 'listener'>;

export interface GatewayChoiceOptions {
  readonly cluster: Pick<Cluster, 'brokerId' | 'image' | 'controllerId' | 'liveBrokers' | 'isDegraded' | 'addressOf'>;
  readonly peers: Pick<PeerCalls, 'reach' | 'reachOf'>;
  readonly clock: Clock;
  /** The only listener whose address is known for a broker that has no link. */
  readonly registeredListener: string;
}

export class GatewayChoice {
  readonly #options: GatewayChoiceOptions;
  #turn = 0;
  /** Since when each live broker has reached fewer brokers than another one. */
  #worseSinceMs: ReadonlyMap<BrokerId, number> = new Map();

  constructor(options: GatewayChoiceOptions) {
    this.#options = options;
  }

  /** Whether a client that waits here for a leader is better served by another broker. */
  get isBetterElsewhere(): boolean {
    return this.#isWorse(this.#options.cluster.brokerId);
  }

  /** Keeps {@link isBetterElsewhere} current; called several times a second. */
  review(): void {
    const { cluster, clock } = this.#options;
    const live = [cluster.brokerId, ...cluster.liveBrokers()];
    const reachMax = Math.max(...live.map((broker) => this.#reachOf(broker)));
    const worse = this.isCutOff ? live : live.filter((broker) => this.#reachOf(broker) < reachMax);
    this.#worseSinceMs = new Map(
      worse.map((broker) => [broker, this.#worseSinceMs.get(broker) ?? clock.monotonicMs()]),
    );
  }

  /** The response with one broker as the leader of every partition; undefined if no broker can be named. */
  nameGateway(response: MetadataResponse, asker: Asker): MetadataResponse | undefined {
    const lacksLeader = response.topics.some(({ partitions }) => partitions.some(({ leaderId }) => leaderId === -1));
    if (lacksLeader && this.isCutOff) return this.#nameUnreachable(response, asker);
    const listed = response.brokers.map(({ nodeId }) => brokerId(nodeId));
    const gateway = rendezvous(this.#bestOf(listed), `${asker.clientHost} ${asker.clientId ?? ''}`);
    return gateway === undefined ? undefined : withLeader(response, gateway);
  }

  /**
   * The fetcher for a broker that is leaving would sleep through the recovery. A broker that stays is always listed,
   * because its former clients must be able to learn from it that their coordinator has moved.
   */
  withoutLeavingBrokers(named: MetadataResponse): MetadataResponse {
    const gateway = named.topics.find(({ partitions }) => partitions.length > 0)?.partitions[0]?.leaderId;
    if (gateway === undefined) return named;
    const brokers = named.brokers.filter(({ nodeId }) => nodeId === gateway || !this.isLeaving(brokerId(nodeId)));
    const hasController = brokers.some(({ nodeId }) => nodeId === named.controllerId);
    return hasController ? { ...named, brokers } : { ...named, brokers, controllerId: gateway };
  }

  takesClients(broker: BrokerId): boolean {
    return this.#reachOf(broker) > 0;
  }

  /** Whether a broker that still counts as live has just begun to stop or lost its link, or is this one and cut off. */
  isLeaving(broker: BrokerId): boolean {
    const { cluster } = this.#options;
    if (this.isCutOff) return broker === cluster.brokerId;
    if (this.takesClients(broker) || cluster.isDegraded(broker)) return false;
    const live = cluster.liveBrokers();
    return (
      live.includes(broker) && live.some((other) => this.takesClients(other)) && !this.#isWorse(broker, LEAVING_MS)
    );
  }

  /** Whether a broker forwards as well as any other. */
  isCandidate(broker: BrokerId): boolean {
    return this.takesClients(broker) && !this.#isWorse(broker) && !this.#options.cluster.isDegraded(broker);
  }

  /** Whether this broker has lost the majority of its cluster's hosts. */
  get isCutOff(): boolean {
    const { cluster } = this.#options;
    if (cluster.controllerId !== undefined) return false;
    return hostsOf(cluster.image).count(cluster.liveBrokers()) * 2 <= hostCount(cluster.image);
  }

  /** The unreachable brokers may be the majority. Names them round-robin, since some may be dead. */
  #nameUnreachable(response: MetadataResponse, { listener }: Asker): MetadataResponse | undefined {
    const { cluster, registeredListener } = this.#options;
    if (listener !== registeredListener) return undefined;
    const live = cluster.liveBrokers();
    const others = [...cluster.image.brokers.keys()].filter((broker) => !live.includes(broker));
    const nodeId = others[this.#turn++ % others.length];
    const address = nodeId === undefined ? undefined : cluster.addressOf(nodeId, listener);
    if (nodeId === undefined || address === undefined) return undefined;
    const rest = response.brokers.filter((listed) => listed.nodeId !== nodeId);
    return withLeader({ ...response, brokers: [...rest, { nodeId, ...address }] }, nodeId);
  }

  /** Whether this broker is degraded, and a healthy one on the listener can take its clients. */
  shedsClientsOf(listener: string): boolean {
    const { cluster } = this.#options;
    if (!cluster.isDegraded(cluster.brokerId)) return false;
    const listed = cluster.liveBrokers().filter((broker) => cluster.addressOf(broker, listener) !== undefined);
    return this.#bestOf(listed).some((broker) => !cluster.isDegraded(broker));
  }

  /** Reach comes first, because a slow gateway is better than one that cannot reach a leader. */
  #bestOf(brokers: readonly BrokerId[]): BrokerId[] {
    const reachMax = Math.max(...brokers.map((broker) => this.#reachOf(broker)));
    const reaching = brokers.filter((broker) => this.#reachOf(broker) === reachMax);
    const healthy = reaching.filter((broker) => !this.#options.cluster.isDegraded(broker));
    return healthy.length > 0 ? healthy : reaching;
  }

  #isWorse(broker: BrokerId, forMs = SETTLING_MS): boolean {
    const sinceMs = this.#worseSinceMs.get(broker);
    return sinceMs !== undefined && this.#options.clock.monotonicMs() - sinceMs >= forMs;
  }

  #reachOf(broker: BrokerId): number {
    const { cluster, peers } = this.#options;
    return broker === cluster.brokerId ? peers.reach : peers.reachOf(broker);
  }
}

/** Rendezvous hashing: a client keeps its gateway when other brokers fail. */
function rendezvous(brokers: readonly BrokerId[], client: string): BrokerId | undefined {
  const key = crc32c(Buffer.from(client));
  const scores = brokers.map((broker) => mix(key ^ mix(broker)));
  return brokers[scores.indexOf(Math.max(...scores))];
}

/** MurmurHash3's finalizer. A CRC alone is linear, and would favour some brokers. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85eb_ca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2_ae35);
  return (second ^ (second >>> 16)) >>> 0;
}

export function withLeader(response: MetadataResponse, leaderId: BrokerId): MetadataResponse {
  const topics = response.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition) => ({ ...partition, errorCode: ErrorCode.NONE, leaderId })),
  }));
  return { ...response, topics };
}
