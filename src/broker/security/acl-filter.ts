/** The filters of DescribeAcls and DeleteAcls (Kafka's `AclBindingFilter`). */
import { ANY, MATCH, OPERATION, PATTERN_TYPE, PERMISSION, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import { type Acl, ANY_NAME, aclKey } from './acl.ts';

/** Null strings and the code {@link ANY} match everything. */
export interface AclFilter {
  readonly resourceType: number;
  readonly patternType: number;
  readonly name: string | null;
  readonly principal: string | null;
  readonly host: string | null;
  readonly operation: number;
  readonly permission: number;
}

/** Why the filter is invalid; undefined if it is valid. */
export function filterProblem({ resourceType, patternType, operation, permission }: AclFilter): string | undefined {
  const isKnown = (codes: Readonly<Record<string, number>>, code: number): boolean =>
    code === ANY || Object.values(codes).includes(code);
  if (!isKnown(RESOURCE_TYPE, resourceType)) return `Unknown resource type ${resourceType}`;
  if (!isKnown({ ...PATTERN_TYPE, MATCH }, patternType)) return `Unknown pattern type ${patternType}`;
  if (!isKnown(OPERATION, operation)) return `Unknown operation ${operation}`;
  return isKnown(PERMISSION, permission) ? undefined : `Unknown permission type ${permission}`;
}

/** Whether the filter specifies exactly one ACL. */
export function isExact(filter: AclFilter): filter is Acl {
  const { resourceType, patternType, name, principal, host, operation, permission } = filter;
  if (name === null || principal === null || host === null || patternType === MATCH) return false;
  return ![resourceType, patternType, operation, permission].includes(ANY);
}

export function findAcls(acls: ReadonlyMap<string, Acl>, filter: AclFilter): readonly Acl[] {
  if (!isExact(filter)) return [...acls.values()].filter((acl) => matchesAcl(filter, acl));
  const acl = acls.get(aclKey(filter));
  return acl === undefined ? [] : [acl];
}

export function matchesAcl(filter: AclFilter, acl: Acl): boolean {
  const isCode = (wanted: number, code: number): boolean => wanted === ANY || wanted === code;
  const isText = (wanted: string | null, text: string): boolean => wanted === null || wanted === text;
  return (
    isCode(filter.resourceType, acl.resourceType) &&
    isCode(filter.operation, acl.operation) &&
    isCode(filter.permission, acl.permission) &&
    isText(filter.principal, acl.principal) &&
    isText(filter.host, acl.host) &&
    matchesPattern(filter, acl)
  );
}

function matchesPattern({ patternType, name }: AclFilter, acl: Acl): boolean {
  if (patternType !== MATCH) {
    return (patternType === ANY || patternType === acl.patternType) && (name === null || name === acl.name);
  }
  if (name === null) return true;
  if (acl.patternType === PATTERN_TYPE.prefixed) return name.startsWith(acl.name);
  return acl.name === name || acl.name === ANY_NAME;
}
