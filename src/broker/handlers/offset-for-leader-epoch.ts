/**
 * OffsetForLeaderEpoch (23), with which consumers detect truncation (KIP-320). Returns the largest known epoch up to
 * the given one, and its end offset, or -1 for both. Committed records are never truncated, so an epoch from this
 * cluster never makes a consumer rewind.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { offsetForLeaderEpochApi } from '../../kafka-protocol/messages/offset-for-leader-epoch.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { TOPIC } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';
import { confirmed, ledPartition, untilReady } from './partition-access.ts';

export function offsetForLeaderEpochHandler({ cluster, timers }: HandlerServices): AnyHandler {
  const endOfEpoch = async (
    topic: string,
    wanted: { partition: number; currentLeaderEpoch: number; leaderEpoch: number },
  ) => {
    const { partition } = wanted;
    const access = ledPartition(cluster, cluster.image.topics.get(topic), partition, wanted.currentLeaderEpoch);
    if (access.kind === 'error') return { partition, errorCode: access.errorCode };
    if (!(await untilReady(access.log, timers))) return { partition, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    const end = access.log.endOffsetForEpoch(wanted.leaderEpoch);
    // An unknown epoch makes a consumer reset its offset, so a deposed leader must not report one.
    if (end.endOffset < 0 && !(await confirmed(access.log))) {
      return { partition, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    }
    return { partition, errorCode: ErrorCode.NONE, ...end };
  };
  return defineHandler({
    api: offsetForLeaderEpochApi,
    access: [TOPIC.describe],
    async handle(request, context) {
      const topics = await Promise.all(
        request.topics.map(async ({ topic, partitions }) => {
          const { errorCode } = TOPIC.describe;
          if (!context.isAllowed(TOPIC.describe, topic)) {
            return { topic, partitions: partitions.map(({ partition }) => ({ partition, errorCode })) };
          }
          return { topic, partitions: await Promise.all(partitions.map((partition) => endOfEpoch(topic, partition))) };
        }),
      );
      return { topics };
    },
  });
}
