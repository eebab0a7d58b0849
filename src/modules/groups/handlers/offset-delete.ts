/**
 * OffsetDelete (47): deletes committed offsets. Subscribed topics and unknown partitions fail individually, and the
 * rest is deleted atomically.
 */

import { type AnyHandler, defineHandler } from '../../../broker/network/dispatch.ts';
import type { AuditLog } from '../../../broker/security/audit-log.ts';
import { GROUP, TOPIC } from '../../../broker/security/rights.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type OffsetDeleteResponse, offsetDeleteApi } from '../../../kafka-protocol/messages/offset-delete.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';

export function offsetDeleteHandler(coordinator: GroupCoordinator, audit: AuditLog): AnyHandler {
  return defineHandler({
    api: offsetDeleteApi,
    access: [GROUP.delete, TOPIC.read],
    async handle({ groupId, topics }, context) {
      const failed = (errorCode: ErrorCode): OffsetDeleteResponse => ({ errorCode, topics: [] });
      if (!context.isAllowed(GROUP.delete, groupId)) return failed(GROUP.delete.errorCode);
      const forbidden = new Set(topics.map(({ name }) => name).filter((name) => !context.isAllowed(TOPIC.read, name)));
      const shard = coordinator.shardOf(groupId);
      if (typeof shard === 'number') return failed(shard);
      const asked = topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex })),
      );
      const isUnknown = (topic: string, partition: number) => coordinator.topicIdOf(topic, partition) === undefined;
      // This broker's metadata may be stale.
      if (asked.some(({ topic, partition }) => !forbidden.has(topic) && isUnknown(topic, partition)))
        await coordinator.refreshTopics();
      const subscribed = shard.offsets.subscribedTopics(groupId);
      const refusalOf = (topic: string, partition: number): ErrorCode => {
        if (forbidden.has(topic)) return TOPIC.read.errorCode;
        if (isUnknown(topic, partition)) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
        const isSubscribed = subscribed === 'unknown' || subscribed.has(topic);
        return isSubscribed ? ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC : ErrorCode.NONE;
      };
      const answered = topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({
          partitionIndex,
          errorCode: refusalOf(name, partitionIndex),
        })),
      }));
      const removed = asked.filter(({ topic, partition }) => refusalOf(topic, partition) === ErrorCode.NONE);
      return new Promise<OffsetDeleteResponse>((resolve) => {
        shard.offsets.delete(groupId, removed, (errorCode) => {
          if (errorCode !== ErrorCode.NONE) return resolve(failed(errorCode));
          const deleted = [...new Set(removed.map(({ topic }) => topic))];
          if (deleted.length > 0) audit.changed(context, 'offsets', { group: shortened(groupId), deleted });
          resolve({ errorCode, topics: answered });
        });
      });
    },
  });
}
