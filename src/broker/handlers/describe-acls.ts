/** DescribeAcls (29). Without an authorizer it returns SECURITY_DISABLED, which tools rely on. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { type DescribeAclsResponse, describeAclsApi } from '../../kafka-protocol/messages/describe-acls.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import type { Acl } from '../security/acl.ts';
import { filterProblem, findAcls } from '../security/acl-filter.ts';
import { CLUSTER } from '../security/rights.ts';
import { aclsRefusal, toAclFilter } from './acl-requests.ts';
import type { HandlerServices } from './handler-services.ts';

export function describeAclsHandler({ cluster, config }: HandlerServices): AnyHandler {
  const failed = (errorCode: ErrorCode, errorMessage: string | null): DescribeAclsResponse => ({
    throttleTimeMs: 0,
    errorCode,
    errorMessage,
    resources: [],
  });
  return defineHandler({
    api: describeAclsApi,
    access: [CLUSTER.describe],
    handle(request, context) {
      const refusal = aclsRefusal(config, context, CLUSTER.describe);
      if (refusal !== undefined) return failed(refusal.errorCode, refusal.errorMessage);
      const filter = toAclFilter(request);
      const problem = filterProblem(filter);
      if (problem !== undefined) return failed(ErrorCode.INVALID_REQUEST, problem);
      const found = findAcls(cluster.image.security.acls, filter);
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, resources: byResource(found) };
    },
  });
}

function byResource(acls: readonly Acl[]): DescribeAclsResponse['resources'] {
  const resources = new Map<string, Acl[]>();
  for (const acl of acls) {
    const key = `${acl.resourceType} ${acl.patternType} ${acl.name}`;
    const same = resources.get(key);
    if (same === undefined) resources.set(key, [acl]);
    else same.push(acl);
  }
  return [...resources.values()].map((same) => {
    const { resourceType, patternType, name } = same[0]!;
    return {
      resourceType,
      patternType,
      resourceName: name,
      acls: same.map(({ principal, host, operation, permission }) => ({
        principal,
        host,
        operation,
        permissionType: permission,
      })),
    };
  });
}
