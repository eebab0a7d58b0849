/** Creates and deletes ACLs. The command lists ACLs rather than filters, so that every broker gets the same result. */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type Acl, aclKey, readAcl, writeAcl } from '../../security/acl.ts';
import { type AclFilter, findAcls, isExact } from '../../security/acl-filter.ts';
import { aclProblem } from '../../security/acl-problem.ts';
import { CLUSTER } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { notAllowed, OK, refuse } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import { ACLS } from '../metadata/metadata-limits.ts';
import { aclBytes } from '../metadata/metadata-usage.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { MetadataRoom } from './metadata-room.ts';
import type { PlanContext } from './plan.ts';

/** As in Kafka. */
export const ACLS_PER_REQUEST_MAX = 10_000;
const ACLS_MAX = ACLS.setBy;
const BROAD_FILTERS_MAX = 100;

export interface AlterAcls {
  readonly kind: 'alterAcls';
  readonly added: readonly Acl[];
  readonly removed: readonly Acl[];
}

export interface CreateAcls {
  readonly kind: 'createAcls';
  readonly acls: readonly Acl[];
}

export interface DeleteAcls {
  readonly kind: 'deleteAcls';
  readonly filters: readonly AclFilter[];
}

export interface DeletedAcls extends Outcome {
  readonly acls: readonly Acl[];
}

export const alterAcls: CommandDefinition<AlterAcls> = {
  kind: 'alterAcls',
  code: 25,
  write(writer, { added, removed }) {
    writeList(writer, added, (acl) => writeAcl(writer, acl));
    writeList(writer, removed, (acl) => writeAcl(writer, acl));
  },
  read: (reader) => ({
    added: readList(reader, () => readAcl(reader)),
    removed: readList(reader, () => readAcl(reader)),
  }),
  apply(state, { added, removed }) {
    const acls = state.security.acls.withChanges(
      added.map((acl) => [aclKey(acl), acl]),
      removed.map(aclKey),
    );
    return { state: state.with({ security: { ...state.security, acls } }), result: DONE };
  },
};

/** Creating an existing ACL succeeds and stores nothing. */
export const createAcls: ChangeDefinition<CreateAcls, readonly Outcome[], AlterAcls> = {
  kind: 'createAcls',
  plan(context, { acls }) {
    const refusal = refusalOf(context, acls.length);
    if (refusal !== undefined) return { command: undefined, finish: () => acls.map(() => refusal) };
    const known = context.state.security.acls;
    const added = new Map<string, Acl>();
    const room = new MetadataRoom(context);
    const outcomes = acls.map((acl): Outcome => {
      const problem = aclProblem(acl);
      if (problem !== undefined) return refuse(ErrorCode.INVALID_REQUEST, problem);
      const key = aclKey(acl);
      if (known.has(key) || added.has(key)) return OK;
      if (known.size + added.size >= ACLS_MAX) {
        context.onLimit?.(ACLS);
        return refuse(ErrorCode.POLICY_VIOLATION, `The cluster has reached its limit of ${ACLS_MAX} ACLs`);
      }
      const excess = room.takeBytes(aclBytes(acl));
      if (excess === undefined) added.set(key, acl);
      return excess ?? OK;
    });
    const command = { kind: 'alterAcls', added: [...added.values()], removed: [] } as const;
    return { command: added.size === 0 ? undefined : command, finish: () => outcomes };
  },
};

/** Deletes the matches of all filters atomically. */
export const deleteAcls: ChangeDefinition<DeleteAcls, readonly DeletedAcls[], AlterAcls> = {
  kind: 'deleteAcls',
  plan(context, { filters }) {
    const none = (outcome: Outcome) => ({
      command: undefined,
      finish: () => filters.map((): DeletedAcls => ({ ...outcome, acls: [] })),
    });
    const refusal = refusalOf(context, filters.length);
    if (refusal !== undefined) return none(refusal);
    if (filters.filter((filter) => !isExact(filter)).length > BROAD_FILTERS_MAX) {
      return none(
        refuse(
          ErrorCode.INVALID_REQUEST,
          `A request may have at most ${BROAD_FILTERS_MAX} filters that can match several ACLs`,
        ),
      );
    }
    const found = filters.map((filter) => findAcls(context.state.security.acls, filter));
    const removed = [...new Set(found.flat())];
    if (removed.length > ACLS_PER_REQUEST_MAX) return none(tooMany(removed.length));
    return {
      command: removed.length === 0 ? undefined : { kind: 'alterAcls', added: [], removed },
      finish: () => found.map((acls) => ({ ...OK, acls })),
    };
  },
};

function refusalOf({ isAllowed }: PlanContext, count: number): Outcome | undefined {
  if (!isAllowed(CLUSTER.alter)) return notAllowed(CLUSTER.alter);
  return count > ACLS_PER_REQUEST_MAX ? tooMany(count) : undefined;
}

function tooMany(count: number): Outcome {
  return refuse(ErrorCode.INVALID_REQUEST, `The request affects ${count} ACLs; the limit is ${ACLS_PER_REQUEST_MAX}`);
}
