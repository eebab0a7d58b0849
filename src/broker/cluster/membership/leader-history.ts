/**
 * Remembers each partition's last leader, for the times when this broker cannot know the present one. Clients take "no
 * leader" for a fact: kafka-go fails its sends, and aiokafka drops batches and leaves a gap in its sequences.
 */
import type { LeaderAnnouncement, RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import type { Clock } from '../../../std/environment.ts';
import { type Cluster, canElect, type PastLeaders } from '../cluster.ts';
import type { PartitionPlacement } from '../metadata/metadata-image.ts';

/** A partition that has no leader this long after a handover, or after the majority's return, is reported as such. */
const ELECTION_MS = 5_000;
const PRUNE_SIZE_MIN = 1_024;
const NEVER = Number.NEGATIVE_INFINITY;

interface Entry {
  readonly last: LeaderAnnouncement;
  readonly isCurrent: boolean;
  /** When the leader was lost or replaced, on the monotonic clock. */
  readonly changedAtMs: number;
}

export interface LeaderHistoryOptions {
  readonly cluster: Pick<Cluster, 'image' | 'routes' | 'isInMinority'>;
  readonly raft: Pick<RaftGroups, 'onBrokerLivenessChanged' | 'isBrokerDown'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

export class LeaderHistory implements PastLeaders {
  readonly #options: LeaderHistoryOptions;
  readonly #entries = new Map<GroupId, Entry>();
  #pruneSize = PRUNE_SIZE_MIN;
  #wasInMinority = false;
  #leftMinorityAtMs = NEVER;

  constructor(options: LeaderHistoryOptions) {
    this.#options = options;
    options.raft.onBrokerLivenessChanged(() => this.#reviewMinority());
    options.cluster.routes.onLeadersChanged((groups) => {
      for (const groupId of groups) this.#note(groupId);
      if (this.#entries.size > this.#pruneSize) this.#prune();
    });
  }

  hasChangedWithin(groupId: GroupId, durationMs: number): boolean {
    return this.#options.clock.monotonicMs() - (this.#entries.get(groupId)?.changedAtMs ?? NEVER) < durationMs;
  }

  presumedLeaderOf(placement: PartitionPlacement): LeaderAnnouncement | undefined {
    const { cluster, clock } = this.#options;
    const last = this.#entries.get(placement.groupId)?.last;
    if (last === undefined) return undefined;
    const isReachable = cluster.routes.isReachable(last.leader);
    if (this.#reviewMinority()) return isReachable ? { ...last, leader: this.#likelySuccessor(placement, last) } : last;
    const isHandover = isReachable && this.hasChangedWithin(placement.groupId, ELECTION_MS);
    const isMajorityNew = clock.monotonicMs() - this.#leftMinorityAtMs < ELECTION_MS;
    return (isHandover || isMajorityNew) && canElect(cluster.routes, placement) ? last : undefined;
  }

  /**
   * For a leader in the minority that has stepped down. Naming it would keep its clients away from the majority, which
   * may even be working behind a firewall that refuses connections.
   */
  #likelySuccessor({ replicas }: PartitionPlacement, last: LeaderAnnouncement): BrokerId {
    const { cluster, raft } = this.#options;
    const beyond = replicas.map(({ brokerId }) => brokerId).filter((broker) => !cluster.routes.isReachable(broker));
    return beyond.find((broker) => !raft.isBrokerDown(broker)) ?? beyond[0] ?? last.leader;
  }

  /** Returns whether this broker is in the minority. */
  #reviewMinority(): boolean {
    const { cluster, clock } = this.#options;
    const { isInMinority } = cluster;
    if (this.#wasInMinority && !isInMinority) this.#leftMinorityAtMs = clock.monotonicMs();
    this.#wasInMinority = isInMinority;
    return isInMinority;
  }

  #note(groupId: GroupId): void {
    const { cluster, clock } = this.#options;
    const before = this.#entries.get(groupId);
    const current = cluster.routes.leaderOf(groupId);
    if (before === undefined) {
      if (current !== undefined) this.#entries.set(groupId, { last: current, isCurrent: true, changedAtMs: NEVER });
      return;
    }
    const isCurrent = current !== undefined && current.term >= before.last.term;
    const last = isCurrent ? current : before.last;
    const isSame = isCurrent === before.isCurrent && last.term === before.last.term;
    this.#entries.set(groupId, { last, isCurrent, changedAtMs: isSame ? before.changedAtMs : clock.monotonicMs() });
  }

  /** Forgets deleted partitions. A leader can be announced before its topic is in the image. */
  #prune(): void {
    const topics = [...this.#options.cluster.image.topics.values()];
    const existing = new Set(topics.flatMap(({ partitions }) => partitions.map(({ groupId }) => groupId)));
    for (const [groupId, { isCurrent }] of this.#entries) {
      if (!isCurrent && !existing.has(groupId)) this.#entries.delete(groupId);
    }
    this.#pruneSize = Math.max(PRUNE_SIZE_MIN, 2 * this.#entries.size);
  }
}
