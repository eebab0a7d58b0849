/** ACLs with Kafka's names instead of numeric codes. */
import { ANY, codeName, OPERATION, PATTERN_TYPE, PERMISSION, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import type { EncodableRequestOf } from '../../kafka-protocol/api.ts';
import { describeAclsApi } from '../../kafka-protocol/messages/describe-acls.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';

export interface Acl {
  readonly principal: string;
  readonly permission: string;
  readonly operation: string;
  readonly resource: string;
  readonly pattern: string;
  readonly name: string;
  readonly host: string;
}

const ALL: EncodableRequestOf<typeof describeAclsApi> = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
};

export interface CodedAcl {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

export async function findAcls(client: KafkaClient, filter = ALL): Promise<Acl[]> {
  return (await findCodedAcls(client, filter)).map(namedAcl);
}

export async function findCodedAcls(client: KafkaClient, filter = ALL): Promise<CodedAcl[]> {
  const { errorCode, errorMessage, resources } = await client.ask({ api: describeAclsApi, body: filter });
  expectNone('ACLs', errorCode, errorMessage);
  return resources.flatMap(({ acls, ...resource }) => acls.map((acl) => ({ ...resource, ...acl })));
}

export function namedAcl(acl: CodedAcl): Acl {
  return {
    principal: acl.principal,
    permission: codeName(PERMISSION, acl.permissionType),
    operation: codeName(OPERATION, acl.operation),
    resource: codeName(RESOURCE_TYPE, acl.resourceType),
    pattern: codeName(PATTERN_TYPE, acl.patternType),
    name: acl.resourceName,
    host: acl.host,
  };
}
