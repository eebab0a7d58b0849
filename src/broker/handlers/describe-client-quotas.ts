/**
 * DescribeClientQuotas (48), with the matching rules of Kafka's `ClientQuotasImage`. A strict filter excludes entities
 * that have types which the filter does not name.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  type DescribeClientQuotasRequest,
  type DescribeClientQuotasResponse,
  describeClientQuotasApi,
} from '../../kafka-protocol/messages/describe-client-quotas.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import type { QuotaEntity } from '../security/client-quota.ts';
import { ENTITY_TYPES } from '../security/quota-rules.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

type Component = DescribeClientQuotasRequest['components'][number];

const MATCH = { exact: 0, default: 1, specified: 2 } as const;

export function describeClientQuotasHandler({ cluster }: HandlerServices): AnyHandler {
  const failed = (errorCode: ErrorCode, errorMessage: string | null): DescribeClientQuotasResponse => ({
    throttleTimeMs: 0,
    errorCode,
    errorMessage,
    entries: null,
  });
  return defineHandler({
    api: describeClientQuotasApi,
    access: [CLUSTER.describeConfigs],
    handle({ components, strict }, context) {
      if (!context.isAllowed(CLUSTER.describeConfigs)) return failed(CLUSTER.describeConfigs.errorCode, null);
      const problem = problemOf(components);
      if (problem !== undefined) return failed(ErrorCode.INVALID_REQUEST, problem);
      const found = [...cluster.image.security.quotas.values()].filter(
        ({ entity }) =>
          (!strict || entity.length === components.length) && components.every((component) => fits(entity, component)),
      );
      return {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        errorMessage: null,
        entries: found.map(({ entity, limits }) => ({
          entity: entity.map(([entityType, entityName]) => ({ entityType, entityName })),
          values: limits.map(([key, value]) => ({ key, value })),
        })),
      };
    },
  });
}

function problemOf(components: readonly Component[]): string | undefined {
  const types = components.map(({ entityType }) => entityType);
  const stray = types.find((type) => !ENTITY_TYPES.has(type));
  if (stray !== undefined) return `Unknown quota entity type "${stray}": use user, client-id or ip`;
  if (new Set(types).size < types.length) return 'An entity type is given twice';
  if (types.includes('ip') && types.length > 1) return 'The entity type ip cannot be combined with others';
  const unknown = components.find(({ matchType }) => !(Object.values(MATCH) as number[]).includes(matchType));
  return unknown === undefined ? undefined : `Unknown match type ${unknown.matchType}`;
}

function fits(entity: QuotaEntity, { entityType, matchType, match }: Component): boolean {
  const part = entity.find(([type]) => type === entityType);
  if (part === undefined) return false;
  if (matchType === MATCH.specified) return true;
  return part[1] === (matchType === MATCH.default ? null : match);
}
