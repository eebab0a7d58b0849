/** The permissions on each resource type, with Kafka's names, codes and errors. */
import { codeName, OPERATION, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';

type OperationName = keyof typeof OPERATION;

export interface Right {
  readonly resourceType: number;
  readonly operation: number;
  /** Returned when the permission is denied. */
  readonly errorCode: ErrorCode;
}

function rightsOn<const Name extends OperationName>(
  resource: keyof typeof RESOURCE_TYPE,
  errorCode: ErrorCode,
  operations: readonly Name[],
): Readonly<Record<Name, Right>> {
  const resourceType = RESOURCE_TYPE[resource];
  const rights = operations.map((name): [string, Right] => [
    name,
    { resourceType, operation: OPERATION[name], errorCode },
  ]);
  return Object.fromEntries(rights) as Record<Name, Right>;
}

export const TOPIC = rightsOn('topic', ErrorCode.TOPIC_AUTHORIZATION_FAILED, [
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'describeConfigs',
  'alterConfigs',
]);
export const GROUP = rightsOn('group', ErrorCode.GROUP_AUTHORIZATION_FAILED, [
  'read',
  'describe',
  'delete',
  'describeConfigs',
  'alterConfigs',
]);
export const CLUSTER = rightsOn('cluster', ErrorCode.CLUSTER_AUTHORIZATION_FAILED, [
  'create',
  'alter',
  'describe',
  'delete',
  'clusterAction',
  'describeConfigs',
  'alterConfigs',
  'idempotentWrite',
]);
export const TRANSACTIONAL_ID = rightsOn('transactionalId', ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, [
  'write',
  'describe',
]);

/** For messages and the audit log: `READ on TOPIC orders`. */
export function describeRight({ operation, resourceType }: Right, name: string): string {
  return `${codeName(OPERATION, operation)} on ${codeName(RESOURCE_TYPE, resourceType)} ${name}`;
}
