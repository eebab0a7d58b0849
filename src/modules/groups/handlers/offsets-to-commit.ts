/** Validation and response building shared by OffsetCommit and TxnOffsetCommit. */

import type { RequestContext } from '../../../broker/network/dispatch.ts';
import { TOPIC } from '../../../broker/security/rights.ts';
import { ZERO_UUID } from '../../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { GroupCoordinator } from '../group-coordinator.ts';
import type { OffsetToCommit } from '../group-requests.ts';

type WantedTopics = readonly {
  /** Empty for an unknown topic id. */
  readonly name: string;
  readonly topicId?: string;
  readonly partitions: readonly {
    readonly partitionIndex: number;
    readonly committedOffset: number;
    readonly committedLeaderEpoch: number;
    readonly committedMetadata: string | null;
  }[];
}[];

export function refuseCommit(topics: WantedTopics, errorCode: ErrorCode) {
  return {
    topics: topics.map(({ partitions, ...topic }) => ({
      ...topic,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  };
}

export function offsetsToCommit(
  topics: WantedTopics,
  coordinator: Pick<GroupCoordinator, 'config' | 'topicIdOf'>,
  context: Pick<RequestContext, 'isAllowed'>,
) {
  const offsets: OffsetToCommit[] = [];
  const refusals = topics.map(({ name, topicId: askedId = ZERO_UUID, partitions }) => {
    if (name === '' && askedId !== ZERO_UUID) return partitions.map(() => ErrorCode.UNKNOWN_TOPIC_ID);
    if (!context.isAllowed(TOPIC.read, name)) return partitions.map(() => TOPIC.read.errorCode);
    return partitions.map(({ partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }) => {
      const metadata = committedMetadata ?? '';
      const topicId = coordinator.topicIdOf(name, partitionIndex);
      if (topicId === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      if (metadata.length > coordinator.config.offsetMetadataLengthMax) return ErrorCode.OFFSET_METADATA_TOO_LARGE;
      offsets.push({
        topic: name,
        topicId,
        partition: partitionIndex,
        offset: committedOffset,
        leaderEpoch: committedLeaderEpoch,
        metadata,
      });
      return ErrorCode.NONE;
    });
  });
  /** `errorCode` applies to the offsets that passed validation. */
  const respond = (errorCode: ErrorCode) => ({
    topics: topics.map(({ partitions, ...topic }, t) => ({
      ...topic,
      partitions: partitions.map(({ partitionIndex }, p) => {
        const refusal = refusals[t]![p]!;
        return { partitionIndex, errorCode: refusal === ErrorCode.NONE ? errorCode : refusal };
      }),
    })),
  });
  return { offsets, respond };
}
