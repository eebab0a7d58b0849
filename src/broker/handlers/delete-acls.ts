/** DeleteAcls (31). Deletes all matching ACLs atomically, and responds once every live broker has applied it. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { deleteAclsApi } from '../../kafka-protocol/messages/delete-acls.ts';
import type { DeletedAcls } from '../cluster/changes/alter-acls.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { describeAcl } from '../security/acl.ts';
import { filterProblem } from '../security/acl-filter.ts';
import { CLUSTER } from '../security/rights.ts';
import { ACLS_TIMEOUT_MS, aclsRefusal, toAclFilter } from './acl-requests.ts';
import type { HandlerServices } from './handler-services.ts';

export function deleteAclsHandler({ cluster, config, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: deleteAclsApi,
    access: [CLUSTER.alter],
    async handle(request, context) {
      const filters = request.filters.map(toAclFilter);
      const problem = filters.map(filterProblem).find((each) => each !== undefined);
      const refusal =
        aclsRefusal(config, context, CLUSTER.alter) ??
        (problem === undefined ? undefined : { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem });
      if (refusal !== undefined) return respond(filters.map(() => ({ ...refusal, acls: [] })));
      const options = { timeoutMs: ACLS_TIMEOUT_MS, asker: context.asker };
      const changed = await cluster.change<'deleteAcls'>({ kind: 'deleteAcls', filters }, options);
      if (changed.kind === 'failed') return respond(filters.map(() => ({ ...changed.outcome, acls: [] })));
      const removed = new Set(changed.result.flatMap(({ acls }) => acls.map(describeAcl)));
      // Audited even without a match: an earlier attempt whose outcome was lost may have deleted the ACLs.
      audit.changed(context, 'acls', removed.size > 0 ? { removed: [...removed] } : { removed: [], filters });
      return respond(changed.result);
    },
  });
}

function respond(deleted: readonly DeletedAcls[]) {
  return {
    throttleTimeMs: 0,
    filterResults: deleted.map(({ errorCode, errorMessage, acls }) => ({
      errorCode,
      errorMessage,
      matchingAcls: acls.map(({ name, permission, ...acl }) => ({
        ...acl,
        errorCode: ErrorCode.NONE,
        errorMessage: null,
        resourceName: name,
        permissionType: permission,
      })),
    })),
  };
}
