import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { OffsetCommit } from '../group-command.ts';
import type { ConsumerState } from './consumer-state.ts';

/**
 * Whether a KIP-848 group accepts a commit. A commit can race with the heartbeat that raises the member's epoch, so an
 * older epoch is enough for partitions that the member has owned ever since (KIP-1251).
 */
export function checkMemberCommit({ members }: ConsumerState, commit: OffsetCommit): ErrorCode {
  const { generation: epoch, memberId, offsets } = commit;
  if (epoch < 0 && members.size === 0) return ErrorCode.NONE;
  const member = members.get(memberId);
  if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
  const { assigned, revoking, epoch: currentEpoch } = member.current;
  if (epoch > 0 && epoch === currentEpoch) return ErrorCode.NONE;
  const isOwnedSince = ({ topicId, partition }: OffsetCommit['offsets'][number]): boolean =>
    (assigned.get(topicId)?.get(partition) ?? revoking.get(topicId)?.get(partition) ?? epoch + 1) <= epoch;
  if (epoch < currentEpoch && offsets.every(isOwnedSince)) return ErrorCode.NONE;
  return member.profile.classic === null ? ErrorCode.STALE_MEMBER_EPOCH : ErrorCode.ILLEGAL_GENERATION;
}
