/** What the requests about ACLs have in common. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Outcome } from '../cluster/change-outcomes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { RequestContext } from '../network/dispatch.ts';
import type { AclFilter } from '../security/acl-filter.ts';
import type { Right } from '../security/rights.ts';

/** Requests name no time-out. */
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

/** Why the client gets no answer at all; undefined if it does. */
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
