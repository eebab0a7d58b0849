import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type BrokerId, brokerId } from '../../../std/brands.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { OK, refuse } from '../controller/change-outcomes.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** A drained broker gives up all its replicas. */
export interface DrainBroker {
  readonly kind: 'drainBroker';
  readonly brokerId: BrokerId;
  readonly isDrained: boolean;
}

export const drainBroker: CommandDefinition<DrainBroker> & ChangeDefinition<DrainBroker, Outcome> = {
  kind: 'drainBroker',
  code: 40,
  write(writer, command) {
    writer.uvarint(command.brokerId);
    writer.bool(command.isDrained);
  },
  read: (reader) => ({ brokerId: brokerId(reader.uvarint()), isDrained: reader.bool() }),
  plan({ state }, change) {
    const refusal = state.brokers.has(change.brokerId)
      ? undefined
      : refuse(ErrorCode.BROKER_ID_NOT_REGISTERED, `Broker ${change.brokerId} is not registered`);
    const isNews = state.drained.has(change.brokerId) !== change.isDrained;
    return { command: refusal === undefined && isNews ? change : undefined, finish: () => refusal ?? OK };
  },
  apply(state, { brokerId: id, isDrained }) {
    const others = [...state.drained].filter((each) => each !== id);
    return { state: state.with({ drained: new Set(isDrained ? [...others, id] : others) }), result: DONE };
  },
};
