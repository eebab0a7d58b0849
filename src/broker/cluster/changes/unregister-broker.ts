import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { BrokerId } from '../../../std/brands.ts';
import { toHex } from '../../../std/hex.ts';
import { CLUSTER } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { notAllowed, OK, refuse } from '../controller/change-outcomes.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import type { ChangeDefinition } from './change-definition.ts';
import type { PlanContext } from './plan.ts';
import type { RegisterBroker } from './register-broker.ts';

const STORE_ID_BYTES = 16;

export interface UnregisterBroker {
  readonly kind: 'unregisterBroker';
  readonly brokerId: BrokerId;
}

/** Registers a random directory id for the broker. That retires the real one, so the broker can only return empty. */
export const unregisterBroker: ChangeDefinition<UnregisterBroker, Outcome, RegisterBroker> = {
  kind: 'unregisterBroker',
  plan(context, { brokerId }) {
    const { state, isRepeat, random } = context;
    if (!context.isAllowed(CLUSTER.alter)) return { command: undefined, finish: () => notAllowed(CLUSTER.alter) };
    const known = state.brokers.get(brokerId);
    if (known === undefined) {
      const isDone = isRepeat && state.registrations.has(brokerId);
      const outcome = isDone ? OK : refuse(ErrorCode.BROKER_ID_NOT_REGISTERED, `Broker ${brokerId} is not registered`);
      return { command: undefined, finish: () => outcome };
    }
    const refusal = unregisterRefusal(context, brokerId);
    if (refusal !== undefined) return { command: undefined, finish: () => refuse(ErrorCode.INVALID_REQUEST, refusal) };
    const { port, raftHost, raftPort, rack } = known;
    const broker = { brokerId, storeId: toHex(random.bytes(STORE_ID_BYTES)), host: '', port, raftHost, raftPort, rack };
    return { command: { kind: 'registerBroker', broker, metadataReplicaId: 0 }, finish: () => OK };
  },
};

function unregisterRefusal({ state, liveBrokers, membership }: PlanContext, brokerId: BrokerId): string | undefined {
  if (liveBrokers.some((live) => live.brokerId === brokerId)) return `Broker ${brokerId} is running. Stop it first`;
  if ([...membership.voters, ...membership.votersOutgoing].some((voter) => voter.brokerId === brokerId)) {
    return `Broker ${brokerId} is a voter in the metadata quorum. Drain it first (flotilla drain ${brokerId}), which needs another broker to take its place`;
  }
  const held = partitionsOn(state, brokerId);
  if (held.length === 0) return undefined;
  return `Broker ${brokerId} holds replicas of ${held.length} partitions, such as ${held[0]}. Move them to other brokers first`;
}

function partitionsOn(state: MetadataState, brokerId: BrokerId): string[] {
  const held: string[] = [];
  for (const { name, partitions } of state.topics.values()) {
    for (const { partition, replicas, removing } of partitions) {
      if ([...replicas, ...removing].some((replica) => replica.brokerId === brokerId)) {
        held.push(`${name}-${partition}`);
      }
    }
  }
  return held.sort();
}
