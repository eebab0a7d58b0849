/** Reports the state of the metadata group as the controller sees it, on any broker. */
import type { Member } from '../../../raft/core/types.ts';
import type { FollowerState, RaftGroups } from '../../../raft/raft-group.ts';
import { type BrokerId, METADATA_GROUP_ID, type ReplicaId } from '../../../std/brands.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import { sleep } from '../../../std/sleep.ts';
import { definePeerService, emptyJson, json } from '../../calls/peer-service.ts';
import type { Cluster } from '../cluster.ts';

export const QUORUM = definePeerService({
  name: 'metadata.quorum',
  request: emptyJson,
  response: json<{ report: QuorumReport | undefined }>(),
});

const ATTEMPT_MS = 2_000;
const RETRY_MS = 100;

/** Times are epoch milliseconds on the controller's clock. What is unknown is -1. */
export interface QuorumMember {
  readonly brokerId: BrokerId;
  readonly storeId: string;
  readonly lastIndex: number;
  readonly heardMs: number;
  readonly caughtUpMs: number;
}

export interface QuorumReport {
  readonly leader: BrokerId;
  readonly term: number;
  readonly commitIndex: number;
  readonly voters: readonly QuorumMember[];
  readonly observers: readonly QuorumMember[];
}

export interface QuorumReporterOptions {
  readonly cluster: Pick<Cluster, 'brokerId' | 'controllerId' | 'image' | 'onImageChanged'>;
  readonly raft: Pick<RaftGroups, 'get' | 'followersOf' | 'request' | 'serve'>;
  readonly clock: Clock;
  readonly timers: Timers;
}

export class QuorumReporter {
  readonly #options: QuorumReporterOptions;
  /**
   * The monotonic time of the last change before which each follower had all metadata. Raft's own estimate dates from
   * an earlier acknowledgement, which in an idle log can be hours old.
   */
  #upToDateMs = new Map<ReplicaId, number>();

  constructor(options: QuorumReporterOptions) {
    this.#options = options;
    const { cluster, raft } = options;
    QUORUM.serve(raft, async () => ({ report: await this.#reportHere() }));
    let before = cluster.image.appliedIndex;
    cluster.onImageChanged(({ appliedIndex }) => {
      const followers = raft.followersOf(METADATA_GROUP_ID);
      this.#upToDateMs = new Map(followers.map((each) => [each.replicaId, this.#caughtUpMs(each, before)]));
      before = appliedIndex;
    });
  }

  /** Waits through an election. */
  async report(timeoutMs: number, isAbandoned: () => boolean): Promise<QuorumReport | 'noController'> {
    const { cluster, raft, clock, timers } = this.#options;
    const endMs = clock.monotonicMs() + timeoutMs;
    while (clock.monotonicMs() < endMs && !isAbandoned()) {
      const controller = cluster.controllerId;
      if (controller !== undefined) {
        const response = await QUORUM.call(raft, controller, {}, ATTEMPT_MS).catch(() => undefined);
        if (response?.report !== undefined) return response.report;
      }
      await sleep(timers, RETRY_MS);
    }
    return 'noController';
  }

  /** A quorum confirms the leader first, so that a deposed controller never looks healthy. */
  async #reportHere(): Promise<QuorumReport | undefined> {
    const { cluster, raft, clock } = this.#options;
    const group = raft.get(METADATA_GROUP_ID);
    if (group?.isReady !== true) return undefined;
    if (!(await new Promise<boolean>((resolve) => group.readBarrier(resolve))) || !group.isReady) return undefined;
    const nowMs = clock.monotonicMs();
    const wallMs = clock.wallMs();
    const dateOf = (atMs: number): number =>
      Number.isFinite(atMs) ? Math.floor(wallMs - Math.max(0, nowMs - atMs)) : -1;
    const followers = new Map(raft.followersOf(METADATA_GROUP_ID).map((each) => [each.replicaId, each]));
    const describe = ({ replicaId, brokerId, storeId }: Member): QuorumMember => {
      const follower = followers.get(replicaId);
      if (follower === undefined) {
        return { brokerId, storeId, lastIndex: group.lastIndex, heardMs: dateOf(nowMs), caughtUpMs: dateOf(nowMs) };
      }
      return {
        brokerId,
        storeId,
        lastIndex: follower.matchIndex === 0 ? -1 : follower.matchIndex,
        heardMs: dateOf(nowMs - follower.silentMs),
        caughtUpMs: dateOf(this.#caughtUpMs(follower, group.commitIndex, nowMs)),
      };
    };
    const { voters, votersOutgoing, learners } = group.membership;
    // Tools look for the leader among the voters, where it no longer is while it commits its own removal.
    const own = { replicaId: group.replicaId, brokerId: cluster.brokerId, storeId: '' };
    const isOwn = ({ replicaId }: Member): boolean => replicaId === own.replicaId;
    const voting = new Map(
      [learners.find(isOwn) ?? own, ...votersOutgoing, ...voters].map((each) => [each.replicaId, each]),
    );
    return {
      leader: cluster.brokerId,
      term: group.currentTerm,
      commitIndex: group.commitIndex,
      voters: [...voting.values()].map(describe).sort(byBroker),
      observers: learners
        .filter(({ replicaId }) => !voting.has(replicaId))
        .map(describe)
        .sort(byBroker),
    };
  }

  /** When a follower was last known to have all metadata, which now ends at `index`. Never after its last heartbeat. */
  #caughtUpMs(follower: FollowerState, index: number, nowMs = this.#options.clock.monotonicMs()): number {
    const { replicaId, matchIndex, silentMs, behindMs } = follower;
    const earlierMs = Math.max(nowMs - behindMs, this.#upToDateMs.get(replicaId) ?? Number.NEGATIVE_INFINITY);
    return Math.min(nowMs - silentMs, matchIndex >= index ? nowMs : earlierMs);
  }
}

function byBroker(some: QuorumMember, other: QuorumMember): number {
  return some.brokerId - other.brokerId;
}
