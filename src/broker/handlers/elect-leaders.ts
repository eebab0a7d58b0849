/**
 * ElectLeaders (43): leadership goes to the first replica of partitions.
 *
 * Behaviour: answered when the new leaders lead. Without a list all partitions are meant, and those where nothing was to do are left out. An unclean election, which would give up acknowledged records,
 * never happens: 83 where nobody leads.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { electLeadersApi } from '../../kafka-protocol/messages/elect-leaders.ts';
import type { GroupId } from '../../std/brands.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

const PREFERRED = 0;
const UNCLEAN = 1;
const MESSAGES: Partial<Record<ErrorCode, string>> = {
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]: 'The partition does not exist.',
  [ErrorCode.ELECTION_NOT_NEEDED]: 'The partition has the leader that it shall have.',
  [ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE]: 'The first replica is away, or not in sync.',
  [ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE]:
    'No majority of the replicas is there, and a minority may lack acknowledged records: start the others.',
  [ErrorCode.NOT_LEADER_OR_FOLLOWER]: 'Leadership moved at this moment; ask again.',
  [ErrorCode.REQUEST_TIMED_OUT]: 'The leader did not answer in time.',
};

export function electLeadersHandler({ cluster, raft, elections, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: electLeadersApi,
    access: [CLUSTER.alter],
    async handle({ electionType, topicPartitions, timeoutMs }, context) {
      const failed = (errorCode: ErrorCode) => ({ throttleTimeMs: 0, errorCode, replicaElectionResults: [] });
      if (!context.isAllowed(CLUSTER.alter)) return failed(CLUSTER.alter.errorCode);
      if (electionType !== PREFERRED && electionType !== UNCLEAN) return failed(ErrorCode.INVALID_REQUEST);
      const { topics } = cluster.image;
      const asked =
        topicPartitions ??
        [...topics.values()].map(({ name, partitions }) => ({
          topic: name,
          partitions: partitions.map(({ partition }) => partition),
        }));
      const groupOf = (topic: string, partition: number): GroupId | undefined =>
        topics.get(topic)?.partitions[partition]?.groupId;
      const known = asked.flatMap(({ topic, partitions }) => partitions.flatMap((each) => groupOf(topic, each) ?? []));
      const codes =
        electionType === PREFERRED
          ? await elections.elect(known, timeoutMs)
          : new Map(
              known.map((groupId) => [
                groupId,
                raft.leaderOf(groupId) === undefined
                  ? ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE
                  : ErrorCode.ELECTION_NOT_NEEDED,
              ]),
            );
      const results = asked.map(({ topic, partitions }) => ({
        topic,
        partitionResult: partitions.map((partitionId) => {
          const groupId = groupOf(topic, partitionId);
          const errorCode = (groupId && codes.get(groupId)) ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
          return { partitionId, errorCode, errorMessage: MESSAGES[errorCode] ?? null };
        }),
      }));
      const moved = results.flatMap(({ topic, partitionResult }) =>
        partitionResult
          .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
          .map((each) => `${topic}-${each.partitionId}`),
      );
      if (moved.length > 0) audit.changed(context, 'leaders', { partitions: moved });
      const isWorthSaying = ({ errorCode }: { errorCode: ErrorCode }): boolean =>
        topicPartitions !== null || errorCode !== ErrorCode.ELECTION_NOT_NEEDED;
      return {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        replicaElectionResults: results
          .map(({ topic, partitionResult }) => ({ topic, partitionResult: partitionResult.filter(isWorthSaying) }))
          .filter(({ partitionResult }) => partitionResult.length > 0),
      };
    },
  });
}
