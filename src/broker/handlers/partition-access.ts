/** Resolves a requested partition to its local replica, or to Kafka's error code. */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { brokerId } from '../../std/brands.ts';
import type { Timers } from '../../std/environment.ts';
import { type Cluster, reachableBrokers } from '../cluster/cluster.ts';
import type { TopicImage } from '../cluster/metadata/metadata-image.ts';
import type { PartitionLog } from '../partition/partition-log.ts';

/** How long a request waits for a leader that is not ready. */
export const NOT_READY_PARK_MS = 500;

export type PartitionAccess =
  { readonly kind: 'found'; readonly log: PartitionLog } | { readonly kind: 'error'; readonly errorCode: ErrorCode };

/** The local replica, whether leader or follower. */
export function localPartition(cluster: Cluster, topic: TopicImage | undefined, partition: number): PartitionAccess {
  if (topic?.partitions[partition] === undefined) return failed(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const log = cluster.partition(topic.name, partition);
  // A replica of a deleted topic with the same name may still exist.
  if (log === undefined || log.topicId !== topic.topicId) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  return { kind: 'found', log };
}

/** The local replica if it is the leader, ready or not. Checks the client's leader epoch, unless it is -1. */
export function ledPartition(
  cluster: Cluster,
  topic: TopicImage | undefined,
  partition: number,
  currentLeaderEpoch: number,
): PartitionAccess {
  const access = localPartition(cluster, topic, partition);
  if (access.kind === 'error') return access;
  const { log } = access;
  const errorCode = epochError(log, currentLeaderEpoch);
  if (errorCode !== undefined) return failed(errorCode);
  return log.isLeader ? access : failed(ErrorCode.NOT_LEADER_OR_FOLLOWER);
}

/** Undefined if the client's leader epoch is the replica's, or -1. */
export function epochError({ leaderEpoch }: PartitionLog, currentLeaderEpoch: number): ErrorCode | undefined {
  if (currentLeaderEpoch < 0 || currentLeaderEpoch === leaderEpoch) return undefined;
  return currentLeaderEpoch < leaderEpoch ? ErrorCode.FENCED_LEADER_EPOCH : ErrorCode.UNKNOWN_LEADER_EPOCH;
}

/** Resolves to false if the leader is not ready within {@link NOT_READY_PARK_MS}, or steps down. */
export function untilReady(log: PartitionLog, timers: Timers): boolean | Promise<boolean> {
  if (log.isReady) return true;
  if (!log.isLeader) return false;
  return new Promise((resolve) => {
    const settle = (): void => {
      unsubscribe();
      timer.cancel();
      resolve(log.isReady);
    };
    const timer = timers.after(NOT_READY_PARK_MS, settle);
    const unsubscribe = log.onChange(() => {
      if (log.isReady || !log.isLeader) settle();
    });
  });
}

/** True once a quorum has confirmed this leader, and everything committed before the call is applied. */
export function confirmed(log: PartitionLog): Promise<boolean> {
  return new Promise((resolve) => log.group.readBarrier(resolve));
}

/** The leader hint for NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH (KIP-951), if the leader is known. */
export function leaderHint(
  cluster: Cluster,
  topic: TopicImage | undefined,
  partition: number,
): { leaderId: number; leaderEpoch: number } | undefined {
  const placement = topic?.partitions[partition];
  if (placement === undefined) return undefined;
  const announcement = cluster.routes.leaderOf(placement.groupId);
  if (announcement === undefined || !reachableBrokers(cluster).includes(announcement.leader)) return undefined;
  return { leaderId: announcement.leader, leaderEpoch: announcement.term };
}

/** The hint for a client that this broker has just turned away. */
export function otherLeaderHint(
  cluster: Cluster,
  topic: TopicImage | undefined,
  partition: number,
): ReturnType<typeof leaderHint> {
  const hint = leaderHint(cluster, topic, partition);
  return hint?.leaderId === cluster.brokerId ? undefined : hint;
}

/** Addresses of the brokers named by hints, for clients of a listener. */
export function endpointsOf(
  cluster: Cluster,
  brokerIds: ReadonlySet<number>,
  listener: string,
): { nodeId: number; host: string; port: number; rack: string | null }[] {
  return [...brokerIds].flatMap((nodeId) => {
    const address = cluster.addressOf(brokerId(nodeId), listener);
    return address === undefined ? [] : [{ nodeId, ...address }];
  });
}

function failed(errorCode: ErrorCode): PartitionAccess {
  return { kind: 'error', errorCode };
}
