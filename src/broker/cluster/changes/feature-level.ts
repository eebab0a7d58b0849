/** The feature level limits the cluster to formats and commands that all its brokers support. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { CLUSTER } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { notAllowed, OK, refuse } from '../controller/change-outcomes.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import type { PlanContext } from './plan.ts';

export interface FeatureLevelCommand {
  readonly kind: 'featureLevel';
  readonly level: number;
}

export interface RaiseFeatureLevel {
  readonly kind: 'raiseFeatureLevel';
  readonly level: number;
  readonly validateOnly: boolean;
}

export const featureLevel: CommandDefinition<FeatureLevelCommand> = {
  kind: 'featureLevel',
  code: 11,
  write: (writer, { level }) => writer.uvarint(level),
  read: (reader) => ({ level: reader.uvarint() }),
  apply: (state, { level }) => ({
    state: state.with({ featureLevel: Math.max(state.featureLevel, level) }),
    result: DONE,
  }),
};

export const raiseFeatureLevel: ChangeDefinition<RaiseFeatureLevel, Outcome, FeatureLevelCommand> = {
  kind: 'raiseFeatureLevel',
  plan(context, { level, validateOnly }) {
    const refusal = raiseRefusal(context, level);
    const isNeeded = refusal === undefined && !validateOnly && level > context.state.featureLevel;
    return { command: isNeeded ? { kind: 'featureLevel', level } : undefined, finish: () => refusal ?? OK };
  },
};

/** A new cluster's level: the highest that all connected voters support. Undefined if no raise is due. */
export function foundingLevel({ state, membership, highestLevelOf }: PlanContext): number | undefined {
  if (state.registrations.size > 0) return undefined;
  const known = membership.voters.map(({ brokerId }) => highestLevelOf(brokerId) ?? Number.POSITIVE_INFINITY);
  const level = Math.min(...known);
  return level > state.featureLevel ? level : undefined;
}

function raiseRefusal({ state, highestLevelOf, isAllowed }: PlanContext, level: number): Outcome | undefined {
  if (!isAllowed(CLUSTER.alter)) return notAllowed(CLUSTER.alter);
  const no = (reason: string): Outcome => refuse(ErrorCode.INVALID_UPDATE_VERSION, reason);
  if (level < state.featureLevel) {
    return no(`The cluster is at feature level ${state.featureLevel}, which cannot be lowered`);
  }
  const ids = [...state.brokers.keys()].sort((a, b) => a - b);
  for (const id of ids) {
    const highest = highestLevelOf(id);
    if (highest === undefined) {
      return no(
        `Broker ${id} is not connected, so its support for feature level ${level} is unknown. Start it, or unregister it if it is gone for good`,
      );
    }
    if (highest < level) {
      return no(`Broker ${id} supports feature levels up to ${highest}, not ${level}. Start it with a newer version`);
    }
  }
  return undefined;
}
