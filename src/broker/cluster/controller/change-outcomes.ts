/** Results of metadata changes, as Kafka error codes and messages. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Right } from '../../security/rights.ts';
import type { ApplyResult, ItemOutcome } from '../changes/applied.ts';

export const OK: Outcome = { errorCode: ErrorCode.NONE, errorMessage: null };

export interface Outcome {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
  /** The client's throttle time. */
  readonly waitMs?: number | undefined;
}

export function refuse(errorCode: ErrorCode, errorMessage: string): Outcome {
  return { errorCode, errorMessage };
}

/** The controller's denial, based on ACLs that the forwarding broker may not have applied yet. */
export function notAllowed({ errorCode }: Right): Outcome {
  return refuse(errorCode, 'Authorization failed.');
}

export function itemOutcomes(applied: ApplyResult | undefined): readonly ItemOutcome[] {
  return applied?.kind === 'items' ? applied.outcomes : [];
}

/** Apply rejects a validated item only if another controller's command came in between. */
export function toOutcome(item: ItemOutcome): Outcome {
  switch (item) {
    case 'done':
      return OK;
    case 'topicExists':
      return refuse(ErrorCode.TOPIC_ALREADY_EXISTS, 'The topic already exists.');
    case 'unknownTopic':
      return refuse(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'The topic does not exist.');
    case 'unknownBroker':
      return refuse(ErrorCode.INVALID_REPLICA_ASSIGNMENT, 'A broker in the assignment is not registered.');
    case 'conflict':
      return refuse(ErrorCode.INVALID_REQUEST, 'The request conflicts with a concurrent change; retry it.');
  }
}
