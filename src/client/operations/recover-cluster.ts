/**
 * Performs a recovery. Partitions that may have lost records get their leaders last, after the consumer groups have
 * been rewound. Otherwise a rerun of an interrupted command could not tell that the rewind is still due.
 */

import type { GroupRecovery, PartitionRecovery, RecoveryPlan } from '../../admin-api/recovery.ts';
import { RECOVERY } from '../../admin-api/recovery.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC, isInternalTopic } from '../../kafka-protocol/internal-topics.ts';
import { runCommand } from '../admin/run-command.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { RequestError } from '../request-error.ts';
import { nameOf } from '../topic-partition.ts';
import { firstNewOffset, type RewoundGroup, rewindGroups } from './group-rewind.ts';

export interface RecoveryOutcome extends RecoveryPlan {
  readonly isDone: boolean;
  readonly endedTransactions: number;
  readonly groups: readonly RewoundGroup[];
}

/** `onProgress` gets the number of partitions that have no leader. */
export async function recoverCluster(
  client: KafkaClient,
  plan: RecoveryPlan,
  onProgress: (partitions: number) => void,
): Promise<RecoveryOutcome> {
  const directoryIds = plan.lost.map(({ directoryId }) => directoryId);
  const recovered = new Map<string, PartitionRecovery>();
  let { metadata } = plan;
  let last = plan;

  const step = async (holdsLossy: boolean): Promise<void> => {
    let left = Number.POSITIVE_INFINITY;
    let progressMs = client.clock.monotonicMs();
    // Nothing else can be recovered before the metadata is.
    while (last.metadata === null || (last.metadata.action !== 'blocked' && last.metadata.action !== 'empty')) {
      last = await runCommand(client, RECOVERY.step, { directoryIds, holdsLossy });
      if (last.metadata?.action === 'continue') metadata = last.metadata;
      for (const each of last.partitions) if (isRecovery(each)) recovered.set(nameOf(each), each);
      const due = last.partitions.filter((each) => !(holdsLossy && isLossy(each)));
      const pending = last.lost.length + [last.metadata, ...due].filter(isPending).length;
      if (pending === 0) return;
      if (pending < left) {
        left = pending;
        progressMs = client.clock.monotonicMs();
      }
      if (client.clock.monotonicMs() - progressMs > client.timeoutMs) return;
      onProgress(last.partitions.length);
      await client.pause();
    }
  };

  await step(true);
  if (last.metadata !== null) {
    return {
      ...last,
      lost: plan.lost,
      raisesLevelTo: plan.raisesLevelTo,
      isDone: false,
      endedTransactions: 0,
      groups: [],
    };
  }
  const groups: RewoundGroup[] = [];
  if (hasCoordinators(last)) {
    const lossy = last.partitions.filter(isLossy);
    groups.push(...(await rewindGroups(client, lossy).catch(explainDenial)));
    await step(false);
    const rewoundTo = new Map(lossy.map((each) => [nameOf(each), firstNewOffset(each)]));
    // Internal topics, which tools read, and partitions whose plan has changed since the rewind.
    const missed = [...recovered.values()].filter(
      (each) => !each.isComplete && firstNewOffset(each) < (rewoundTo.get(nameOf(each)) ?? Number.POSITIVE_INFINITY),
    );
    groups.push(...(await rewindGroups(client, missed).catch(explainDenial)));
  }
  const unfinished = new Set(last.partitions.map(nameOf));
  const done = [...recovered.values()].filter((each) => !unfinished.has(nameOf(each)));
  const ended = await endTransactions(client);
  return {
    ...plan,
    isRetentionPaused: last.isRetentionPaused,
    metadata: last.metadata ?? metadata,
    partitions: [...done, ...last.partitions],
    groups,
    endedTransactions: ended ?? 0,
    isDone: last.lost.length === 0 && last.metadata === null && unfinished.size === 0 && ended !== null,
  };
}

/** The groups that a recovery would rewind. Undefined if they are offline, or the user may not describe them. */
export async function groupsToRewind(client: KafkaClient, plan: RecoveryPlan): Promise<RewoundGroup[] | undefined> {
  if (!hasCoordinators(plan) || plan.metadata !== null) return undefined;
  return rewindGroups(client, plan.partitions.filter(isLossy), { isDryRun: true }).catch((error: unknown) => {
    const isOffline = error instanceof RequestError && error.code === ErrorCode.COORDINATOR_NOT_AVAILABLE;
    if (isOffline || isDenial(error)) return undefined;
    throw error;
  });
}

function hasCoordinators({ partitions }: RecoveryPlan): boolean {
  return partitions.every(({ topic }) => topic !== CONSUMER_OFFSETS_TOPIC);
}

function isDenial(error: unknown): error is RequestError {
  const denials: readonly number[] = [ErrorCode.GROUP_AUTHORIZATION_FAILED, ErrorCode.TOPIC_AUTHORIZATION_FAILED];
  return error instanceof RequestError && denials.includes(error.code);
}

function explainDenial(error: unknown): never {
  if (!isDenial(error)) throw error;
  const advice = 'Rewinding groups requires READ on all groups and topics: grant it, and run the command again';
  throw new Error(`${error.message}. ${advice}`, { cause: error });
}

async function endTransactions(client: KafkaClient): Promise<number | null> {
  const untilMs = client.clock.monotonicMs() + client.timeoutMs;
  for (;;) {
    const { ended } = await runCommand(client, RECOVERY.endTransactions, {});
    if (ended !== null || client.clock.monotonicMs() >= untilMs) return ended;
    await client.pause();
  }
}

export function isRecovery({ action }: GroupRecovery): boolean {
  return action === 'continue' || action === 'empty';
}

/** Whether this is a partition of a user topic that may reuse the offsets of lost records. */
export function isLossy(partition: PartitionRecovery): boolean {
  return isRecovery(partition) && !partition.isComplete && !isInternalTopic(partition.topic);
}

function isPending(group: GroupRecovery | null): boolean {
  return group !== null && group.action !== 'blocked';
}
