import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { OK, refuse } from '../controller/change-outcomes.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { hostsOf } from '../placement/hosts.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** Drains all brokers of a host at once, so that none of them takes replicas or the vote from another. */
export interface DrainHost {
  readonly kind: 'drainHost';
  readonly host: string;
  readonly isDrained: boolean;
}

export const drainHost: CommandDefinition<DrainHost> & ChangeDefinition<DrainHost, Outcome> = {
  kind: 'drainHost',
  code: 60,
  write(writer, { host, isDrained }) {
    writer.compactString(host);
    writer.bool(isDrained);
  },
  read: (reader) => ({ host: reader.compactString(), isDrained: reader.bool() }),
  plan({ state }, change) {
    const refusal = hostRefusal(state, change.host);
    return { command: refusal === undefined ? change : undefined, finish: () => refusal ?? OK };
  },
  apply(state, { host, isDrained }) {
    const brokers = hostsOf(state).brokersOn(host);
    const others = [...state.drained].filter((id) => !brokers.includes(id));
    return { state: state.with({ drained: new Set(isDrained ? [...others, ...brokers] : others) }), result: DONE };
  },
};

function hostRefusal(state: MetadataState, host: string): Outcome | undefined {
  const { names } = hostsOf(state);
  if (names.includes(host)) return undefined;
  const known = names.length === 0 ? '' : `. The hosts are ${names.join(', ')}`;
  return refuse(ErrorCode.BROKER_ID_NOT_REGISTERED, `No broker is registered with broker.host=${host}${known}`);
}
