/** Sets quotas for users, client ids and IP addresses. */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type ClientQuota, type QuotaEntity, quotaKey, readQuota, writeQuota } from '../../security/client-quota.ts';
import { entityProblem, limitProblem } from '../../security/quota-rules.ts';
import { CLUSTER } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { notAllowed, OK, refuse } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import { QUOTAS } from '../metadata/metadata-limits.ts';
import { quotaBytes } from '../metadata/metadata-usage.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { MetadataRoom } from './metadata-room.ts';

const QUOTAS_MAX = QUOTAS.setBy;

export interface AlterQuotas {
  readonly kind: 'alterQuotas';
  /** Each entity's complete new limits. An empty list removes its quota. */
  readonly quotas: readonly ClientQuota[];
}

export interface QuotaChange {
  readonly entity: QuotaEntity;
  /** null removes the limit. */
  readonly limits: readonly (readonly [key: string, limit: number | null])[];
}

export interface AlterClientQuotas {
  readonly kind: 'alterClientQuotas';
  readonly changes: readonly QuotaChange[];
  readonly validateOnly: boolean;
}

export const alterQuotas: CommandDefinition<AlterQuotas> = {
  kind: 'alterQuotas',
  code: 26,
  write: (writer, { quotas }) => writeList(writer, quotas, (quota) => writeQuota(writer, quota)),
  read: (reader) => ({ quotas: readList(reader, () => readQuota(reader)) }),
  apply(state, command) {
    const isSet = ({ limits }: ClientQuota): boolean => limits.length > 0;
    const quotas = state.security.quotas.withChanges(
      command.quotas.filter(isSet).map((quota) => [quotaKey(quota.entity), quota]),
      command.quotas.filter((quota) => !isSet(quota)).map(({ entity }) => quotaKey(entity)),
    );
    return { state: state.with({ security: { ...state.security, quotas } }), result: DONE };
  },
};

export const alterClientQuotas: ChangeDefinition<AlterClientQuotas, readonly Outcome[], AlterQuotas> = {
  kind: 'alterClientQuotas',
  plan(context, { changes, validateOnly }) {
    const { state, isAllowed } = context;
    const known = state.security.quotas;
    const next = new Map<string, ClientQuota>();
    const refusal = isAllowed(CLUSTER.alterConfigs) ? undefined : notAllowed(CLUSTER.alterConfigs);
    const room = new MetadataRoom(context);
    const outcomes = changes.map(({ entity: asked, limits }): Outcome => {
      if (refusal !== undefined) return refusal;
      const entity = [...asked].sort(([one], [other]) => (one < other ? -1 : 1));
      const problem =
        entityProblem(entity) ??
        limits.map(([key, limit]) => limitProblem(entity, key, limit ?? undefined)).find((each) => each !== undefined);
      if (problem !== undefined) return refuse(ErrorCode.INVALID_REQUEST, problem);
      const key = quotaKey(entity);
      const after = new Map<string, number>((next.get(key) ?? known.get(key))?.limits);
      for (const [name, limit] of limits) {
        if (limit === null) after.delete(name);
        else after.set(name, limit);
      }
      if (!known.has(key) && known.size + next.size >= QUOTAS_MAX) {
        context.onLimit?.(QUOTAS);
        return refuse(ErrorCode.POLICY_VIOLATION, `The cluster has reached its limit of ${QUOTAS_MAX} quotas`);
      }
      const quota = { entity, limits: [...after].sort(([one], [other]) => (one < other ? -1 : 1)) };
      const excess = known.has(key) ? undefined : room.takeBytes(quotaBytes(quota));
      if (excess === undefined) next.set(key, quota);
      return excess ?? OK;
    });
    const nothing = validateOnly || next.size === 0;
    return {
      command: nothing ? undefined : { kind: 'alterQuotas', quotas: [...next.values()] },
      finish: () => outcomes,
    };
  },
};
