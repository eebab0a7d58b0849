/**
 * AlterPartitionReassignments (45): moves partitions to other brokers, or back.
 *
 * Behaviour: answered when every live broker knows the new target; the move itself takes as long as its records need, see ListPartitionReassignments. A partition keeps acknowledging meanwhile. A new
 * target replaces one under way. Replicas go only after the new ones vote.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { alterPartitionReassignmentsApi } from '../../kafka-protocol/messages/alter-partition-reassignments.ts';
import type { Outcome } from '../cluster/change-outcomes.ts';
import { movesLevelRefusal } from '../cluster/level-refusals.ts';
import { NAME_LENGTH_MAX } from '../cluster/topic-name.ts';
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
      const refusal = movesLevelRefusal(cluster.image);
      if (refusal !== undefined) return respond(refusal);
      const moves = topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, replicas }) => ({
          // Each move has its own copy. Cut like this, a name that is too long is still that of no topic.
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
