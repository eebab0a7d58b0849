/**
 * CreateAcls (30). Responds once every live broker enforces the ACLs. Creating an existing ACL succeeds. An ACL that
 * could never match, such as one with a host name, gets INVALID_REQUEST.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { createAclsApi } from '../../kafka-protocol/messages/create-acls.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { type Acl, describeAcl } from '../security/acl.ts';
import { CLUSTER } from '../security/rights.ts';
import { ACLS_TIMEOUT_MS, aclsRefusal } from './acl-requests.ts';
import type { HandlerServices } from './handler-services.ts';

export function createAclsHandler({ cluster, config, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: createAclsApi,
    access: [CLUSTER.alter],
    async handle({ creations }, context) {
      const refusal = aclsRefusal(config, context, CLUSTER.alter);
      if (refusal !== undefined) return { throttleTimeMs: 0, results: creations.map(() => refusal) };
      const acls = creations.map(
        (each): Acl => ({
          resourceType: each.resourceType,
          patternType: each.resourcePatternType,
          name: each.resourceName,
          principal: each.principal,
          host: each.host,
          operation: each.operation,
          permission: each.permissionType,
        }),
      );
      const options = { timeoutMs: ACLS_TIMEOUT_MS, asker: context.asker };
      const changed = await cluster.change<'createAcls'>({ kind: 'createAcls', acls }, options);
      if (changed.kind === 'failed') return { throttleTimeMs: 0, results: acls.map(() => changed.outcome) };
      const added = acls.filter((_, position) => changed.result[position]!.errorCode === ErrorCode.NONE);
      if (added.length > 0) audit.changed(context, 'acls', { added: added.map(describeAcl) });
      return { throttleTimeMs: 0, results: changed.result };
    },
  });
}
