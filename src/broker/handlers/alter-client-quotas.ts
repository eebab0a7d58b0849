/**
 * AlterClientQuotas (49). Each entity is changed atomically, and removing an unset quota succeeds. Responds once every
 * live broker has applied the change.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { alterClientQuotasApi } from '../../kafka-protocol/messages/alter-client-quotas.ts';
import type { QuotaChange } from '../cluster/changes/alter-quotas.ts';
import type { Outcome } from '../cluster/controller/change-outcomes.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

const TIMEOUT_MS = 30_000;

export function alterClientQuotasHandler({ cluster, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: alterClientQuotasApi,
    access: [CLUSTER.alterConfigs],
    async handle({ entries, validateOnly }, context) {
      const respond = (outcomeOf: (position: number) => Outcome) => ({
        throttleTimeMs: 0,
        entries: entries.map(({ entity }, position) => {
          const { errorCode, errorMessage } = outcomeOf(position);
          return { errorCode, errorMessage, entity };
        }),
      });
      const { errorCode } = CLUSTER.alterConfigs;
      if (!context.isAllowed(CLUSTER.alterConfigs)) return respond(() => ({ errorCode, errorMessage: null }));
      const changes = entries.map(
        ({ entity, ops }): QuotaChange => ({
          entity: entity.map(({ entityType, entityName }) => [entityType, entityName]),
          // Forwarding to the controller as JSON would turn NaN into null. 0 is rejected with the same error.
          limits: ops.map(({ key, value, remove }) => [key, remove ? null : Number.isFinite(value) ? value : 0]),
        }),
      );
      const changed = await cluster.change<'alterClientQuotas'>(
        { kind: 'alterClientQuotas', changes, validateOnly },
        { timeoutMs: TIMEOUT_MS, asker: context.asker },
      );
      if (changed.kind === 'done' && !validateOnly) {
        const done = changes.filter((_, position) => changed.result[position]!.errorCode === ErrorCode.NONE);
        if (done.length > 0) audit.changed(context, 'quotas', { quotas: done });
      }
      return respond((position) => (changed.kind === 'done' ? changed.result[position]! : changed.outcome));
    },
  });
}
