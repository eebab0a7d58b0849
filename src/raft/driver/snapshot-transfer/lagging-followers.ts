import type { BrokerId, GroupId } from '../../../std/brands.ts';
import type { DriverContext } from '../driver-context.ts';
import type { CatchUpSender } from './catch-up-sender.ts';

export interface LaggingFollower {
  readonly groupId: GroupId;
  readonly broker: BrokerId;
  readonly entriesBehind: number;
  /** Undefined unless a catch-up is running. */
  readonly copiedBytes: number | undefined;
  readonly uncopiedBytes?: number | undefined;
}

/** Under load every follower lacks the newest entries for a moment. */
const LAGGING_AFTER_MS = 1_000;

/** Replicas on live brokers that are behind in the groups that this broker leads. */
export function* laggingFollowers(context: DriverContext, sender: CatchUpSender): Generator<LaggingFollower> {
  for (const replica of context.replicas.values()) {
    const { core, groupId } = replica;
    if (core?.role !== 'leader') continue;
    for (const [broker, follower] of replica.members) {
      if (!context.peers.get(broker)?.live || !core.isBehindSince(follower, context.nowMs - LAGGING_AFTER_MS)) continue;
      const entriesBehind = core.lastIndex - (replica.progressOf(follower)?.matchIndex ?? 0);
      const copy = sender.progress(replica, follower);
      yield { groupId, broker, entriesBehind, copiedBytes: copy?.sentBytes, uncopiedBytes: copy?.leftBytes };
    }
  }
}
