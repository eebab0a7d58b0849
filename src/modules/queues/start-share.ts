/** Decides where a share group starts in a partition, and stores that before any record is delivered. */
import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { ShareConfigs } from '../../broker/config/share-configs.ts';
import { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { ShareChange } from '../../broker/partition/shares/share-command.ts';
import { NO_TRAITS } from '../../broker/partition/shares/share-traits.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { BrokerId } from '../../std/brands.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { ObjectStoreError } from '../../std/object-store.ts';
import { SHARE_CALL_TIMEOUT_MS, START_SHARE } from '../groups/share/share-calls.ts';

export interface StartOptions {
  readonly cluster: Pick<Cluster, 'refresh' | 'routes' | 'image'>;
  readonly coordinator: BrokerId | undefined;
  readonly configs: () => ShareConfigs;
  readonly nowMs: number;
}

/** Returns false if it has to be tried again. */
export async function startShare(
  log: Partition,
  groupId: string,
  { cluster, coordinator, configs, nowMs }: StartOptions,
): Promise<boolean> {
  const { topicId, partition, leaderEpoch, highWatermark, lastStableOffset } = log;
  // With outdated configs, a group that is to start at the earliest record would skip them all.
  if (coordinator === undefined || !(await cluster.refresh(SHARE_CALL_TIMEOUT_MS))) return false;
  const latest = configs()['share.isolation.level'] === 'read_committed' ? lastStableOffset : highWatermark;
  const reset = configs()['share.auto.offset.reset'];
  const offset =
    typeof reset === 'number' ? await offsetAt(log, nowMs - reset, latest) : { earliest: 0, latest }[reset];
  if (offset === undefined) return false;
  const request = { groupId, topicId, proposed: { partition, offset, leaderEpoch } };
  const start = (
    await START_SHARE.call(cluster.routes, coordinator, request, SHARE_CALL_TIMEOUT_MS).catch(() => undefined)
  )?.start;
  if (start === undefined || !log.isReady || log.leaderEpoch !== leaderEpoch) return false;
  // A recovery or a restore may have given the recorded offset to a later record.
  const { endOffset } = log.endOffsetForEpoch(start.leaderEpoch);
  const kind = start.offset > 0 && cluster.image.featureLevel >= LEVEL.skippedJobs ? 'startLater' : 'start';
  return (await changeShare(log, { kind, groupId, offset: Math.min(start.offset, endOffset) })) === ErrorCode.NONE;
}

/** A group that has already started stays where it is. */
export async function startForWorkers(log: Partition, groupId: string): Promise<ErrorCode> {
  const traits = { ...NO_TRAITS, hasWorkers: true };
  const errorCode = await changeShare(log, { kind: 'start', groupId, offset: 0 });
  return errorCode || changeShare(log, { kind: 'addTraits', groupId, traits });
}

export function changeShare(log: Partition, change: ShareChange): Promise<ErrorCode> {
  return new Promise((resolve) =>
    log.proposeShare(change, (outcome) =>
      resolve(outcome.kind === 'applied' ? (outcome.result as ErrorCode) : ErrorCode.NOT_LEADER_OR_FOLLOWER),
    ),
  );
}

async function offsetAt(log: Partition, timeMs: number, latest: number): Promise<number | undefined> {
  try {
    return Math.min(latest, (await log.findByTimestamp(Math.max(0, Math.floor(timeMs))))?.offset ?? latest);
  } catch (error) {
    if (error instanceof PartitionDamageError || error instanceof ObjectStoreError) return undefined;
    throw error;
  }
}
