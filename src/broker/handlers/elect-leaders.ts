/**
 * ElectLeaders (43). Responds once the preferred replicas lead. A null list means all partitions, and omits those that
 * need no election. An unclean election could lose acknowledged records, so it is never performed.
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
  [ErrorCode.ELECTION_NOT_NEEDED]: 'The partition does not need an election.',
  [ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE]: 'The preferred replica is offline or not in sync.',
  [ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE]:
    'No majority of the replicas is online, and a minority may lack acknowledged records. Start the offline brokers.',
  [ErrorCode.NOT_LEADER_OR_FOLLOWER]: 'Leadership has just changed. Retry the request.',
  [ErrorCode.REQUEST_TIMED_OUT]: 'The leader did not respond in time.',
};

export function electLeadersHandler({ cluster, elections, audit }: HandlerServices): AnyHandler {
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
                cluster.routes.leaderOf(groupId) === undefined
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
