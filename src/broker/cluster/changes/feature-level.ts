/** Which forms and commands the cluster may use: those that all of its brokers know. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { CLUSTER } from '../../security/rights.ts';
import type { Outcome } from '../change-outcomes.ts';
import { notAllowed, OK, refuse } from '../change-outcomes.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import type { PlanContext } from './plan.ts';

export interface FeatureLevelCommand {
  readonly kind: 'featureLevel';
  readonly level: number;
}

/** Not named as its command is: leaders of the first release would commit that without a question. */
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

/**
 * The level at which a cluster begins that has no broker yet: the highest that all voters know who are there. Undefined
 * if it is there already, or the cluster is not new.
 */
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
    return no(`The cluster is at feature level ${state.featureLevel}, which never goes down`);
  }
  const ids = [...state.brokers.keys()].sort((a, b) => a - b);
  for (const id of ids) {
    const highest = highestLevelOf(id);
    if (highest === undefined) {
      return no(
        `Broker ${id} is not connected, so nobody knows whether it knows feature level ${level}. Start it, or unregister it if it is gone for good`,
      );
    }
    if (highest < level) {
      return no(`Broker ${id} knows feature levels up to ${highest}, not ${level}. Start it with a newer version`);
    }
  }
  return undefined;
}
