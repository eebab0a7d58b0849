import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type BrokerId, brokerId } from '../../../std/brands.ts';
import { countBy } from '../../../std/count-by.ts';
import { CLUSTER } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, notAllowed, OK, refuse, toOutcome } from '../controller/change-outcomes.ts';
import type { PartitionPlacement } from '../metadata/metadata-image.ts';
import type { ItemOutcome } from './applied.ts';
import type { ChangeDefinition } from './change-definition.ts';
import { brokersRefusal, PARTITIONS_PER_REQUEST_MAX, tooManyPartitions } from './placement-refusals.ts';
import type { PlanContext } from './plan.ts';
import type { SetReplicas } from './set-replicas.ts';

export interface PartitionMove {
  readonly topic: string;
  readonly partition: number;
  /** Preferred leader first. null cancels the running reassignment. */
  readonly brokerIds: readonly number[] | null;
}

/** A reassignment requested by a client. */
export interface MovePartitions {
  readonly kind: 'movePartitions';
  readonly moves: readonly PartitionMove[];
  readonly allowsFactorChange: boolean;
}

type Target = SetReplicas['partitions'][number];

export const movePartitions: ChangeDefinition<MovePartitions, readonly Outcome[], SetReplicas> = {
  kind: 'movePartitions',
  plan(context, { moves, allowsFactorChange }) {
    const timesNamed = countBy(moves, nameOf);
    const refusal = context.isAllowed(CLUSTER.alter) ? undefined : notAllowed(CLUSTER.alter);
    const targets: Target[] = [];
    const planned = moves.map((move): Outcome | undefined => {
      if (refusal !== undefined) return refusal;
      if (timesNamed.get(nameOf(move))! > 1) {
        return refuse(ErrorCode.INVALID_REQUEST, `Partition ${nameOf(move)} is in the request more than once`);
      }
      const target = targetOf(context, move, allowsFactorChange);
      if ('errorCode' in target) return target;
      if (targets.length >= PARTITIONS_PER_REQUEST_MAX) return tooManyPartitions();
      targets.push(target);
      return undefined;
    });
    return {
      command: targets.length === 0 ? undefined : { kind: 'setReplicas', partitions: targets },
      finish(applied) {
        const outcomes: ItemOutcome[] = [...itemOutcomes(applied)];
        return planned.map((outcome) => outcome ?? toOutcome(outcomes.shift() ?? 'conflict'));
      },
    };
  },
};

function nameOf({ topic, partition }: PartitionMove): string {
  return `${topic}-${partition}`;
}

/** The new target, or an outcome if the move is invalid or changes nothing. */
function targetOf(
  { state, isRepeat }: PlanContext,
  move: PartitionMove,
  allowsFactorChange: boolean,
): Target | Outcome {
  const topic = state.topics.get(move.topic);
  const placement = topic?.partitions[move.partition];
  if (topic === undefined || placement === undefined) {
    return refuse(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'The partition does not exist.');
  }
  const brokerIds = move.brokerIds?.map(brokerId) ?? placement.movedFrom;
  if (brokerIds === undefined) {
    return isRepeat ? OK : refuse(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, 'The partition is not being reassigned.');
  }
  const refusal = brokersRefusal(state, [brokerIds], brokerIds.length);
  if (refusal !== undefined) return refusal;
  const present = placement.replicas.map((replica) => replica.brokerId);
  const factor = placement.movedFrom?.length ?? present.length;
  if (!allowsFactorChange && brokerIds.length !== factor) {
    const message = `The partition has ${factor} replicas and ${brokerIds.length} were given, but the request does not allow changing the replication factor.`;
    return refuse(ErrorCode.INVALID_REPLICATION_FACTOR, message);
  }
  if (isAt(placement, brokerIds)) return OK;
  return { topicId: topic.topicId, partition: move.partition, version: placement.version, brokerIds };
}

function isAt({ replicas }: PartitionPlacement, brokerIds: readonly BrokerId[]): boolean {
  return replicas.length === brokerIds.length && replicas.every((replica, i) => replica.brokerId === brokerIds[i]);
}
