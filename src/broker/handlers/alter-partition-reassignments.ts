/**
 * AlterPartitionReassignments (45). Responds once every live broker knows the target; ListPartitionReassignments shows
 * the progress. A new target replaces one in progress. The partition stays writable, and old replicas are removed only
 * after the new ones have become voters.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { alterPartitionReassignmentsApi } from '../../kafka-protocol/messages/alter-partition-reassignments.ts';
import type { Outcome } from '../cluster/controller/change-outcomes.ts';
import { NAME_LENGTH_MAX } from '../cluster/metadata/topic-name.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

export function alterPartitionReassignmentsHandler({ cluster, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: alterPartitionReassignmentsApi,
    access: [CLUSTER.alter],
    async handle({ topics, timeoutMs, allowReplicationFactorChange }, context) {
      const respond = ({ errorCode, errorMessage }: Outcome, outcomeOf?: (position: number) => Outcome) => {
        let position = 0;
        const responses =
          outcomeOf === undefined
            ? []
            : topics.map(({ name, partitions }) => ({
                name,
                partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...outcomeOf(position++) })),
              }));
        return { throttleTimeMs: 0, allowReplicationFactorChange, errorCode, errorMessage, responses };
      };
      const { errorCode } = CLUSTER.alter;
      if (!context.isAllowed(CLUSTER.alter)) return respond({ errorCode, errorMessage: null });
      const moves = topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, replicas }) => ({
          // Truncated because every move holds a copy. An overlong name stays too long to match a topic.
          topic: name.slice(0, NAME_LENGTH_MAX + 1),
          partition: partitionIndex,
          brokerIds: replicas,
        })),
      );
      const changed = await cluster.change<'movePartitions'>(
        { kind: 'movePartitions', moves, allowsFactorChange: allowReplicationFactorChange },
        { timeoutMs, asker: context.asker },
      );
      if (changed.kind === 'failed') return respond(changed.outcome);
      const done = moves.filter((_, position) => changed.result[position]!.errorCode === ErrorCode.NONE);
      if (done.length > 0) audit.changed(context, 'partitions', { moves: done });
      return respond({ errorCode: ErrorCode.NONE, errorMessage: null }, (position) => changed.result[position]!);
    },
  });
}
