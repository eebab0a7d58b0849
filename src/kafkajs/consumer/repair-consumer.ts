import type { Consumer, ConsumerConfig } from 'kafkajs';
import type { Load, Parts, RetrySettings } from '../internals.ts';
import { wrap } from '../wrap.ts';
import { repairBrokenHandshake } from './broken-handshake.ts';
import { repairCommitDuringRejoin } from './commit-during-rejoin.ts';
import { repairCommitOrder } from './commit-order.ts';
import { repairDroppedCommit } from './dropped-commit.ts';
import { repairFinalCrash } from './final-crash.ts';
import { repairForgottenStart } from './forgotten-start.ts';
import { repairGrowingBackoff } from './growing-backoff.ts';
import { repairIgnoredStop } from './ignored-stop.ts';
import type { ConsumerCluster, ConsumerConnection } from './internals.ts';
import { repairLongWait } from './long-wait.ts';
import { repairLostMemberId } from './lost-member-id.ts';
import { repairLostSeed } from './lost-seed.ts';
import { repairMovedCoordinator } from './moved-coordinator.ts';
import { repairMovedLeader } from './moved-leader.ts';
import { noteDeliveries } from './noted-deliveries.ts';
import { forEachRunner } from './runner-hook.ts';
import { repairSerialCommits } from './serial-commits.ts';
import { repairSlowHandler } from './slow-handler.ts';
import { repairStaleSocket } from './stale-socket.ts';
import { repairUnstableOffsets } from './unstable-offsets.ts';

export function repairConsumer(consumer: Consumer, parts: Parts<ConsumerConfig>, load: Load): void {
  const cluster = parts.cluster as ConsumerCluster;
  const retry: RetrySettings = { ...load('retry/defaults'), ...parts.retry };
  repairLostSeed(cluster);
  wrap(cluster.connectionPoolBuilder, 'build', async (build, address) => {
    const connections = await build(address);
    for (const connection of connections.pool as ConsumerConnection[]) {
      repairStaleSocket(connection);
      repairBrokenHandshake(connection);
    }
    return connections;
  });
  const repairStopOf = repairIgnoredStop(consumer);
  const repairMemberIdOf = repairLostMemberId();
  const noteDeliveriesOf = noteDeliveries(consumer, cluster, parts.groupId, load);
  forEachRunner(cluster, load, (runner) => {
    const coordinator = repairMovedCoordinator(runner, retry, load);
    repairMovedLeader(runner, coordinator, retry);
    repairUnstableOffsets(coordinator, load);
    repairCommitOrder(runner, coordinator);
    repairCommitDuringRejoin(runner, load);
    repairDroppedCommit(runner);
    repairForgottenStart(runner);
    repairGrowingBackoff(runner);
    repairSerialCommits(runner);
    repairFinalCrash(runner);
    repairLongWait(runner, parts);
    repairSlowHandler(runner);
    noteDeliveriesOf(runner);
    repairMemberIdOf(runner);
    repairStopOf(runner);
  });
}
