/**
 * A kafkajs consumer fetches each partition from its home, which is its first replica and normally its leader.
 *
 * kafkajs keeps a preferred replica for `metadataMaxAge`, and does not read the partition at all while that broker is
 * missing from its metadata. So a home is named only if clients know it, and Metadata suspends every preference that
 * could point to an unlisted broker.
 */
import type { MetadataResponse } from '../../kafka-protocol/messages/metadata.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { MetadataImage, PartitionPlacement, TopicImage } from '../cluster/metadata/metadata-image.ts';
import type { GatewayParts } from './gateway-parts.ts';

/** kafkajs's default `metadataMaxAge`. */
export const METADATA_AGE_MS = 300_000;
const REMEMBERED_MS = 3 * METADATA_AGE_MS;

interface HomeChange {
  /** The earlier homes. Undefined stands for any broker, if the change came before this broker's start. */
  readonly former: ReadonlySet<BrokerId | undefined>;
  readonly atMs: number;
}

export class PartitionHomes {
  readonly #parts: GatewayParts;
  /** Oldest first. Keyed by name, as preferences are, because a recreated topic can have other homes. */
  readonly #changes = new Map<string, HomeChange>();
  readonly #liveSinceMs = new Map<BrokerId, number>();
  #topics: MetadataImage['topics'];

  constructor(parts: GatewayParts) {
    this.#parts = parts;
    this.#topics = parts.cluster.image.topics;
    for (const { name, partitions } of this.#topics.values()) {
      for (const { partition, version } of partitions) if (version > 0) this.#remember(name, partition, undefined);
    }
  }

  imageChanged({ topics }: MetadataImage): void {
    if (topics === this.#topics) return;
    for (const before of this.#topics.values()) this.#compare(before, topics.get(before.name));
    this.#topics = topics;
  }

  /** Called several times a second, and when a broker is lost. */
  review(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    const live = this.#parts.cluster.liveBrokers();
    for (const broker of this.#liveSinceMs.keys()) if (!live.includes(broker)) this.#liveSinceMs.delete(broker);
    for (const broker of live) if (!this.#liveSinceMs.has(broker)) this.#liveSinceMs.set(broker, nowMs);
    for (const [key, { atMs }] of this.#changes) {
      if (nowMs - atMs < REMEMBERED_MS) break;
      this.#changes.delete(key);
    }
  }

  /** Undefined while a gateway can serve the partition better than its home. */
  usableHome(placement: PartitionPlacement, listener: string): BrokerId | undefined {
    const { cluster, raft, choice } = this.#parts;
    const home = homeOf(placement);
    if (cluster.addressOf(home, listener) === undefined) return undefined;
    const leads = raft.leaderOf(placement.groupId)?.leader === home;
    return (leads ? choice.takesClients(home) : choice.isCandidate(home)) ? home : undefined;
  }

  /** Metadata from before this time may neither list the partition's home nor suspend a preference for it. */
  knownSinceMs(topic: string, placement: PartitionPlacement): number {
    const change = this.#changes.get(keyOf(topic, placement.partition));
    if (change === undefined) return Number.NEGATIVE_INFINITY;
    return Math.min(change.atMs, this.#liveSinceMs.get(homeOf(placement)) ?? change.atMs);
  }

  /** Sends consumers back to the gateway for the partitions whose home, or a recent one, cannot serve them. */
  suspendPreferences(response: MetadataResponse, listener: string): MetadataResponse {
    const { cluster, choice } = this.#parts;
    const { isCutOff } = choice;
    const listed = new Set(response.brokers.map(({ nodeId }) => nodeId));
    const isListed = (broker: BrokerId | undefined): boolean =>
      broker === undefined ? listed.size >= cluster.image.brokers.size : listed.has(broker);
    return withoutPreferences(response, (topic, partition) => {
      const placement = cluster.image.topics.get(topic)?.partitions[partition];
      // The homes that this broker cannot reach are probably the working majority.
      const isBeyond = isCutOff && placement !== undefined && !cluster.routes.isReachable(homeOf(placement));
      const home = isBeyond ? homeOf(placement) : placement && this.usableHome(placement, listener);
      const former = this.#changes.get(keyOf(topic, partition))?.former ?? [];
      return home === undefined || ![home, ...former].every(isListed);
    });
  }

  #compare(before: TopicImage, after: TopicImage | undefined): void {
    if (before.partitions === after?.partitions) return;
    for (const placement of before.partitions) {
      const current = after?.partitions[placement.partition];
      if (current !== undefined && homeOf(current) === homeOf(placement)) continue;
      this.#remember(before.name, placement.partition, homeOf(placement));
    }
  }

  #remember(topic: string, partition: number, home: BrokerId | undefined): void {
    const key = keyOf(topic, partition);
    const former = new Set(this.#changes.get(key)?.former).add(home);
    this.#changes.delete(key);
    this.#changes.set(key, { former, atMs: this.#parts.clock.monotonicMs() });
  }
}

/** kafkajs ignores its preferred replica while the partition's leader, not that replica, is listed as offline. */
function withoutPreferences(
  response: MetadataResponse,
  isSuspended: (topic: string, partition: number) => boolean,
): MetadataResponse {
  const topics = response.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((each) =>
      isSuspended(topic.name!, each.partitionIndex)
        ? { ...each, offlineReplicas: [...new Set(each.offlineReplicas).add(each.leaderId)] }
        : each,
    ),
  }));
  return { ...response, topics };
}

export function homeOf({ replicas }: PartitionPlacement): BrokerId {
  return replicas[0]!.brokerId;
}

function keyOf(topic: string, partition: number): string {
  return `${topic}-${partition}`;
}
