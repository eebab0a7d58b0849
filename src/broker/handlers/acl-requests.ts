import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Outcome } from '../cluster/controller/change-outcomes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { RequestContext } from '../network/dispatch.ts';
import type { AclFilter } from '../security/acl-filter.ts';
import type { Right } from '../security/rights.ts';

/** ACL requests have no timeout field. */
export const ACLS_TIMEOUT_MS = 30_000;

interface FilterRequest {
  readonly resourceTypeFilter: number;
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

export function toAclFilter(request: FilterRequest): AclFilter {
  return {
    resourceType: request.resourceTypeFilter,
    patternType: request.patternTypeFilter,
    name: request.resourceNameFilter,
    principal: request.principalFilter,
    host: request.hostFilter,
    operation: request.operation,
    permission: request.permissionType,
  };
}

/** The error that fails the whole request, if any. */
export function aclsRefusal(
  config: Pick<BrokerConfig, 'authorizer.class.name'>,
  context: RequestContext,
  right: Right,
): Outcome | undefined {
  if (!context.isAllowed(right)) return { errorCode: right.errorCode, errorMessage: null };
  if (config['authorizer.class.name'] !== '') return undefined;
  return {
    errorCode: ErrorCode.SECURITY_DISABLED,
    errorMessage: 'No Authorizer is configured: set authorizer.class.name',
  };
}
