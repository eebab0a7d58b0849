/**
 * Decides which replica serves a consumer that names its rack (KIP-392). A follower's log holds only applied records,
 * so it can be late but never wrong. The rules here keep a consumer from waiting at a follower that makes no progress.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import type { Clock } from '../../../std/environment.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { TopicImage } from '../../cluster/metadata/metadata-image.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { RACK_AWARE_SELECTOR } from '../../config/fetch-properties.ts';
import type { DirectConnection, RequestContext } from '../../network/dispatch.ts';
import type { PartitionLog } from '../../partition/partition-log.ts';
import { epochError, leaderHint, localPartition, type PartitionAccess } from '../partition-access.ts';
import { Redirects } from './redirects.ts';

export const NO_REPLICA = -1;

/** The decisions for one request. */
export interface RackReads {
  /** Undefined unless this broker is in the consumer's rack and follows the partition. */
  followerAccess(topic: TopicImage, partition: number, currentLeaderEpoch: number): PartitionAccess | undefined;
  /** At the leader: the follower that the consumer is sent to, or {@link NO_REPLICA}. */
  followerFor(topic: TopicImage, log: PartitionLog, fetchOffset: number): number;
  /** At any other broker: where the consumer should go after an error, or {@link NO_REPLICA}. */
  wayBack(topic: TopicImage, partition: number): number;
}

interface SelectorServices {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly records: { redirects: number };
}

export class ReplicaSelector {
  readonly #services: SelectorServices;
  readonly #isEnabled: boolean;
  readonly #redirects = new WeakMap<DirectConnection, Redirects>();
  #turn = 0;

  constructor(services: SelectorServices) {
    this.#services = services;
    this.#isEnabled = services.config['replica.selector.class'] === RACK_AWARE_SELECTOR;
  }

  /**
   * Undefined if only leaders serve the request, as for the clients of a gateway. A follower serves its rack even
   * without the selector, since the leader may have it.
   */
  readsOf(rack: string, { direct, listener }: RequestContext): RackReads | undefined {
    if (rack === '' || direct === undefined) return undefined;
    const isInRack = this.#isIn(rack, this.#services.cluster.brokerId);
    if (!isInRack && !this.#isEnabled) return undefined;
    return {
      followerAccess: (topic, partition, epoch) => (isInRack ? this.#follow(topic, partition, epoch) : undefined),
      followerFor: (topic, log, fetchOffset) => {
        const follower = isInRack ? undefined : this.#select(topic, log, rack, listener);
        if (follower === undefined || !this.#mayRedirect(direct, log.groupId, fetchOffset)) return NO_REPLICA;
        log.noteFollowerRead();
        this.#services.records.redirects++;
        return follower;
      },
      wayBack: (topic, partition) => this.#wayBack(topic, partition, isInRack ? rack : undefined),
    };
  }

  #follow(topic: TopicImage, partition: number, currentLeaderEpoch: number): PartitionAccess | undefined {
    const access = localPartition(this.#services.cluster, topic, partition);
    if (access.kind === 'error' || access.log.isLeader) return undefined;
    const { log } = access;
    // This comes before the epoch, because Java's consumer stays with a follower that reports UNKNOWN_LEADER_EPOCH.
    if (!log.group.isInSyncFollower) return { kind: 'error', errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    const errorCode = epochError(log, currentLeaderEpoch);
    if (errorCode !== undefined) return { kind: 'error', errorCode };
    log.noteFollowerRead();
    return access;
  }

  #select(topic: TopicImage, log: PartitionLog, rack: string, listener: string): BrokerId | undefined {
    const { cluster, raft } = this.#services;
    // Followers go by the announced ISR, which the leader's own view can precede.
    const announced = raft.leaderOf(log.groupId)?.inSync ?? [];
    const candidates = topic.partitions[log.partition]!.replicas.filter(
      ({ brokerId }) =>
        this.#isIn(rack, brokerId) &&
        announced.includes(brokerId) &&
        raft.featureLevelOf(brokerId) !== undefined &&
        cluster.addressOf(brokerId, listener) !== undefined &&
        log.group.isKeepingUp(brokerId),
    );
    // Partitions are spread over the followers of a rack, and each stays with one, which caches its records.
    return candidates.length === 0 ? undefined : candidates[log.groupId % candidates.length]!.brokerId;
  }

  #mayRedirect(connection: DirectConnection, groupId: GroupId, fetchOffset: number): boolean {
    let redirects = this.#redirects.get(connection);
    if (redirects === undefined) {
      redirects = new Redirects();
      this.#redirects.set(connection, redirects);
    }
    return redirects.admit(groupId, fetchOffset, this.#services.clock.monotonicMs());
  }

  /**
   * franz-go stays with a follower whatever its errors, until it names another replica. If the leader is unknown, a
   * broker of the consumer's rack names one of another rack, which passes the consumer on once it knows the leader.
   */
  #wayBack(topic: TopicImage, partition: number, ownRack: string | undefined): number {
    const { cluster, raft } = this.#services;
    const leader = leaderHint(cluster, topic, partition)?.leaderId;
    if (leader !== undefined) return leader === cluster.brokerId ? NO_REPLICA : leader;
    if (ownRack === undefined || !this.#isEnabled) return NO_REPLICA;
    const others = (topic.partitions[partition]?.replicas ?? []).filter(
      ({ brokerId }) => !this.#isIn(ownRack, brokerId),
    );
    const live = others.filter(({ brokerId }) => raft.isBrokerLive(brokerId));
    const choices = live.length > 0 ? live : others;
    return choices.length === 0 ? NO_REPLICA : choices[this.#turn++ % choices.length]!.brokerId;
  }

  #isIn(rack: string, broker: BrokerId): boolean {
    return this.#services.cluster.image.brokers.get(broker)?.rack === rack;
  }
}
