/**
 * Derives events from leader announcements. Every broker receives all announcements, so this needs no messages or
 * timers of its own. The first leader seen for a group produces no event.
 */

import type { ClusterChange } from '../../admin-api/cluster-event.ts';
import type { LeaderAnnouncement, RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../std/brands.ts';
import type { Clock } from '../../std/environment.ts';
import type { MetadataImage } from '../cluster/metadata/metadata-image.ts';
import { type PlacedGroup, placedGroups } from './placed-groups.ts';

export interface ClusterObserverOptions {
  readonly raft: Pick<
    RaftGroups,
    'leaderOf' | 'onLeadersChanged' | 'isBrokerLive' | 'livenessChangedAtMs' | 'onBrokerLivenessChanged'
  >;
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly tell: (change: ClusterChange) => void;
}

/** After an election, followers briefly drop out of the ISR while they discover the leader. That is not lag. */
const SETTLING_MS = 2_000;

interface Seen {
  /** The latest announcement from a ready leader. */
  announced: LeaderAnnouncement;
  electedAtMs: number;
  /** Brokers that left the ISR within {@link SETTLING_MS} of the election. */
  awaited?: readonly BrokerId[];
  leaderlessSinceMs?: number | undefined;
  behindSinceMs?: Map<BrokerId, number>;
}

export class ClusterObserver {
  readonly #options: ClusterObserverOptions;
  readonly #seen = new Map<GroupId, Seen>();
  #placed: { readonly asOf: number; readonly groups: ReadonlyMap<GroupId, PlacedGroup> } | undefined;

  constructor(options: ClusterObserverOptions) {
    this.#options = options;
  }

  start(): void {
    const { raft, clock } = this.#options;
    raft.onBrokerLivenessChanged((broker, isLive, unchangedMs) =>
      this.#lookAtBroker(broker, isLive, unchangedMs, clock.monotonicMs()),
    );
    raft.onLeadersChanged((changed) => {
      const nowMs = clock.monotonicMs();
      for (const groupId of changed) this.#lookAtGroup(groupId, nowMs);
    });
  }

  #lookAtBroker(broker: BrokerId, isLive: boolean, unchangedMs: number | undefined, nowMs: number): void {
    if (!isLive) {
      this.#options.tell({ kind: 'brokerGone', broker });
      for (const [groupId, { awaited }] of this.#seen) if (awaited?.includes(broker)) this.#lookAtGroup(groupId, nowMs);
    } else if (unchangedMs !== undefined) {
      this.#options.tell({ kind: 'brokerBack', broker, goneMs: Math.round(unchangedMs) });
    }
  }

  #lookAtGroup(groupId: GroupId, nowMs: number): void {
    const announced = this.#options.raft.leaderOf(groupId);
    const seen = this.#seen.get(groupId);
    if (seen === undefined) {
      if (announced?.ready) this.#seen.set(groupId, { announced, electedAtMs: nowMs });
    } else if (announced?.ready && announced.term >= seen.announced.term) {
      for (const change of this.#changes(seen, announced, nowMs)) this.#options.tell(change);
      seen.announced = announced;
      seen.leaderlessSinceMs = undefined;
    } else if (this.#placeOf(groupId) === undefined) this.#seen.delete(groupId);
    else seen.leaderlessSinceMs ??= nowMs;
  }

  *#changes(
    seen: Seen,
    { groupId, leader, term, inSync }: LeaderAnnouncement,
    nowMs: number,
  ): Generator<ClusterChange> {
    const isElection = term > seen.announced.term;
    if (isElection) seen.electedAtMs = nowMs;
    const { announced: before, awaited = [] } = seen;
    const missing = [...before.inSync, ...awaited].filter((broker) => !inSync.includes(broker));
    const { raft } = this.#options;
    const isGone = (broker: BrokerId) => raft.livenessChangedAtMs.has(broker) && !raft.isBrokerLive(broker);
    const isAwaited = (broker: BrokerId) => nowMs - seen.electedAtMs < SETTLING_MS && !isGone(broker);
    seen.awaited = missing.filter(isAwaited);
    const dropped = missing.filter((broker) => !isAwaited(broker));
    const returned = [...(seen.behindSinceMs ?? [])].filter(([broker]) => inSync.includes(broker));
    const placed = isElection || dropped.length + returned.length > 0 ? this.#placeOf(groupId) : undefined;
    if (placed === undefined) return;
    const { name, replicas } = placed;
    if (isElection) {
      const leaderlessMs = Math.round(nowMs - (seen.leaderlessSinceMs ?? nowMs));
      yield { kind: 'elected', ...name, broker: leader, previous: before.leader, term, leaderlessMs };
    }
    for (const broker of dropped) {
      if (replicas.every(({ brokerId }) => brokerId !== broker)) continue;
      seen.behindSinceMs = (seen.behindSinceMs ?? new Map()).set(broker, nowMs);
      yield { kind: 'fellBehind', ...name, broker };
    }
    for (const [broker, sinceMs] of returned) {
      seen.behindSinceMs?.delete(broker);
      yield { kind: 'caughtUp', ...name, broker, behindMs: Math.round(nowMs - sinceMs) };
    }
  }

  /** Also forgets deleted groups that lost their leader before this broker learned of the deletion. */
  #placeOf(groupId: GroupId): PlacedGroup | undefined {
    const image = this.#options.image();
    if (this.#placed?.asOf !== image.appliedIndex) {
      const groups = placedGroups(image);
      this.#placed = { asOf: image.appliedIndex, groups };
      for (const [id, seen] of this.#seen)
        if (seen.leaderlessSinceMs !== undefined && !groups.has(id)) this.#seen.delete(id);
    }
    return this.#placed.groups.get(groupId);
  }
}
