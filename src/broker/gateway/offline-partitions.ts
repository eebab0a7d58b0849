/**
 * Tells an offline partition from one that is electing a leader. A gateway holds a request only through an election,
 * because all later requests of the client wait for it, whatever their topics.
 */
import type { BrokerId, GroupId } from '../../std/brands.ts';
import type { PartitionPlacement } from '../cluster/metadata/metadata-image.ts';
import type { HandlerServices } from '../handlers/handler-services.ts';

/** A broker that was only slow to respond is back within this time. */
const RETURN_MS = 2_000;
/** An election among live replicas gets this long, since their disks may be slow. */
const ELECTION_MS_MAX = 20_000;
/** A partition that nobody asks for is forgotten, because it may have been deleted. */
const FORGET_MS = 600_000;

type Services = Pick<HandlerServices, 'cluster' | 'raft' | 'clock'>;

export class OfflinePartitions {
  readonly #services: Services;
  readonly #startedMs: number;
  readonly #lostMs = new Map<BrokerId, number>();
  readonly #leaderless = new Map<GroupId, { readonly sinceMs: number; readonly askedMs: number }>();

  constructor(services: Services) {
    this.#services = services;
    this.#startedMs = services.clock.monotonicMs();
  }

  brokerLost(broker: BrokerId): void {
    this.#lostMs.set(broker, this.#services.clock.monotonicMs());
  }

  /** Called several times a second. */
  review(): void {
    const { raft, clock } = this.#services;
    for (const [groupId, { askedMs }] of this.#leaderless) {
      if (raft.leaderOf(groupId)?.ready || clock.monotonicMs() - askedMs > FORGET_MS) this.#leaderless.delete(groupId);
    }
  }

  /** Call only for a partition without a reachable leader. */
  has({ groupId, replicas }: PartitionPlacement): boolean {
    const { cluster, raft, clock } = this.#services;
    const nowMs = clock.monotonicMs();
    const sinceMs = this.#leaderless.get(groupId)?.sinceMs ?? nowMs;
    this.#leaderless.set(groupId, { sinceMs, askedMs: nowMs });
    const gone = replicas.filter(
      ({ brokerId }) =>
        brokerId !== cluster.brokerId &&
        !raft.isBrokerLive(brokerId) &&
        nowMs - (this.#lostMs.get(brokerId) ?? this.#startedMs) >= RETURN_MS,
    );
    return gone.length * 2 >= replicas.length || nowMs - sinceMs >= ELECTION_MS_MAX;
  }
}
