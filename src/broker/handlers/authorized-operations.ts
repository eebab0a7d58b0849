/**
 * Authorized operations, as bits of Kafka's AclOperation. They are reported even without an authorizer, because Java
 * clients read a missing value as null, which breaks applications that use it.
 */
import { CLUSTER_NAME, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import type { ClientRights } from '../security/authorizer.ts';
import { CLUSTER } from '../security/rights.ts';

/** Create, alter, describe, cluster action, describe and alter configs, idempotent write. */
const CLUSTER_OPERATIONS = 8096;
/** Read, delete, describe, describe and alter configs. */
const GROUP_OPERATIONS = 3400;
/** Read, write, create, delete, alter, describe, describe and alter configs. */
const TOPIC_OPERATIONS = 3576;

/** 0 without Describe permission on the cluster. */
export function operationsOnCluster(rights: ClientRights): number {
  return rights.has(CLUSTER.describe)
    ? rights.operationsOn(RESOURCE_TYPE.cluster, CLUSTER_NAME) & CLUSTER_OPERATIONS
    : 0;
}

export function operationsOnTopic(rights: ClientRights, name: string): number {
  return rights.operationsOn(RESOURCE_TYPE.topic, name) & TOPIC_OPERATIONS;
}

export function operationsOnGroup(rights: ClientRights, groupId: string): number {
  return rights.operationsOn(RESOURCE_TYPE.group, groupId) & GROUP_OPERATIONS;
}
