/**
 * Returns leadership to the preferred (first) replica, so that a restarted broker gets its share back. Transfers run
 * one at a time, and only to an in-sync voter that has been up for a while and is neither slow nor stopping.
 */

import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import type { PartitionLog } from '../../partition/partition-log.ts';
import type { BrokerRoutes } from '../membership/broker-routes.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import type { PartitionRegistry } from '../partition-registry.ts';

const INTERVAL_MS = 5_000;
/** Avoids transfers to a broker in a crash loop. */
const LIVE_MIN_MS = 10_000;
/** A transfer stops writes for several flushes, which balance is not worth on slower disks. */
const DELAY_MS_MAX = 250;
const TRANSFERS_PER_PASS_MAX = 200;

export interface LeaderBalancerOptions {
  readonly brokerId: BrokerId;
  readonly raft: RaftGroups;
  readonly routes: Pick<BrokerRoutes, 'isStopping'>;
  readonly registry: PartitionRegistry;
  readonly stateMachine: MetadataStateMachine;
  readonly clock: Clock;
  readonly timers: Timers;
  fail(error: unknown): void;
}

export class LeaderBalancer {
  readonly task: BackgroundTask;
  readonly #options: LeaderBalancerOptions;

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
    this.task = new BackgroundTask({
      timers: options.timers,
      intervalMs: INTERVAL_MS,
      run: () => this.#run(),
      fail: (error) => options.fail(error),
    });
  }

  async #run(): Promise<void> {
    // A broker that has restarted without a controller serves no clients.
    if (this.#options.raft.leaderOf(METADATA_GROUP_ID) === undefined) return;
    let transfers = 0;
    for (const log of [...this.#options.registry.all()]) {
      const target = this.#targetOf(log);
      if (target === undefined) continue;
      // If the transfer fails, the next pass retries.
      await log.group.transferLeadership(target);
      if (++transfers >= TRANSFERS_PER_PASS_MAX) return;
    }
  }

  /** The broker to transfer leadership to, if any. */
  #targetOf({ group, topicId, partition }: PartitionLog): BrokerId | undefined {
    const { brokerId, raft, routes, stateMachine } = this.#options;
    if (group.role !== 'leader' || !group.isReady) return undefined;
    const preferred = stateMachine.image.topicById(topicId)?.partitions[partition]?.replicas[0];
    if (preferred === undefined || preferred.brokerId === brokerId) return undefined;
    if (routes.isStopping(preferred.brokerId)) return undefined;
    if (raft.isBrokerDegraded(preferred.brokerId) || raft.delayOf(preferred.brokerId) > DELAY_MS_MAX) return undefined;
    const { voters, votersOutgoing, learners } = group.membership;
    // A new leader would restart the learner's snapshot transfer.
    if (learners.some((learner) => raft.isBrokerLive(learner.brokerId))) return undefined;
    if (votersOutgoing.length > 0 || !voters.some((voter) => voter.replicaId === preferred.replicaId)) return undefined;
    if (!group.inSyncBrokers.includes(preferred.brokerId) || !this.#hasLived(preferred.brokerId)) return undefined;
    return preferred.brokerId;
  }

  #hasLived(broker: BrokerId): boolean {
    const { raft, clock } = this.#options;
    const sinceMs = raft.livenessChangedAtMs.get(broker);
    return raft.isBrokerLive(broker) && sinceMs !== undefined && clock.monotonicMs() - sinceMs >= LIVE_MIN_MS;
  }
}
