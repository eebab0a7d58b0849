import { CLUSTER_NAME, OPERATION, PATTERN_TYPE, PERMISSION, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import { type Acl, ANY_HOST } from './acl.ts';
import { parseAddressRange } from './ip-address.ts';

/** Why an ACL is invalid or could never match; undefined if it is valid. */
export function aclProblem({
  resourceType,
  patternType,
  name,
  principal,
  host,
  operation,
  permission,
}: Acl): string | undefined {
  if (!isCodeOf(RESOURCE_TYPE, resourceType)) return `Resource type ${resourceType} is not valid in an ACL`;
  if (!isCodeOf(PATTERN_TYPE, patternType)) return `Pattern type ${patternType} is neither LITERAL nor PREFIXED`;
  if (!isCodeOf(OPERATION, operation)) return `Operation ${operation} is not valid in an ACL`;
  if (!isCodeOf(PERMISSION, permission)) return `Permission ${permission} is neither ALLOW nor DENY`;
  if (name === '') return 'The resource name is empty';
  if (resourceType === RESOURCE_TYPE.cluster && name !== CLUSTER_NAME) {
    return `The cluster resource must be named ${CLUSTER_NAME}`;
  }
  if (!/^[^:]+:./.test(principal)) return `Principal ${principal} needs a type prefix, as in User:alice`;
  if (host !== ANY_HOST && parseAddressRange(host) === undefined) {
    return `Host ${host} must be *, an IP address, or a network such as 10.0.0.0/8`;
  }
  return undefined;
}

function isCodeOf(codes: Readonly<Record<string, number>>, code: number): boolean {
  return Object.values(codes).includes(code);
}
