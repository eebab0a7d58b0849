/**
 * ListPartitionReassignments (46). Refreshes metadata first, so it reflects every acknowledged change. Unknown
 * partitions and those without a reassignment are omitted. `replicas` lists the target replicas first.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { listPartitionReassignmentsApi } from '../../kafka-protocol/messages/list-partition-reassignments.ts';
import type { PartitionPlacement } from '../cluster/metadata/metadata-image.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import { distinctPartitions } from './distinct.ts';
import type { HandlerServices } from './handler-services.ts';

export function listPartitionReassignmentsHandler({ cluster }: HandlerServices): AnyHandler {
  return defineHandler({
    api: listPartitionReassignmentsApi,
    access: [CLUSTER.describe],
    async handle(request, context) {
      const failed = (errorCode: ErrorCode, errorMessage: string | null) => ({
        throttleTimeMs: 0,
        errorCode,
        errorMessage,
        topics: [],
      });
      if (!context.isAllowed(CLUSTER.describe)) return failed(CLUSTER.describe.errorCode, null);
      if (!(await cluster.refresh(request.timeoutMs))) {
        return failed(ErrorCode.REQUEST_TIMED_OUT, 'The controller is not available.');
      }
      const known = cluster.image.topics;
      const asked =
        request.topics === null
          ? [...known.values()]
          : distinctPartitions(request.topics).map(({ name, partitionIndexes }) => ({
              name,
              partitions: partitionIndexes.flatMap((index) => known.get(name)?.partitions[index] ?? []),
            }));
      const topics = asked.flatMap(({ name, partitions }) => {
        const moving = partitions.filter(({ movedFrom }) => movedFrom !== undefined);
        return moving.length === 0 ? [] : [{ name, partitions: moving.map(describeMove) }];
      });
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, topics };
    },
  });
}

function describeMove({ partition, replicas, removing, movedFrom }: PartitionPlacement) {
  const target = replicas.map(({ brokerId }) => brokerId);
  const leaving = removing.map(({ brokerId }) => brokerId).filter((id) => !target.includes(id));
  return {
    partitionIndex: partition,
    replicas: [...target, ...leaving],
    addingReplicas: target.filter((id) => !movedFrom!.includes(id)),
    removingReplicas: leaving,
  };
}
