/**
 * AlterUserScramCredentials (51). As in Kafka, a request may name each user once. The stored key and server key are
 * derived here, so the salted password never leaves this broker.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  type AlterUserScramCredentialsRequest,
  alterUserScramCredentialsApi,
} from '../../kafka-protocol/messages/alter-user-scram-credentials.ts';
import { keysOf, SCRAM_MECHANISMS } from '../../kafka-protocol/sasl/scram-keys.ts';
import { countBy } from '../../std/count-by.ts';
import { toHex } from '../../std/hex.ts';
import type { ScramCredentialChanges } from '../cluster/changes/alter-scram-credentials.ts';
import type { Outcome } from '../cluster/controller/change-outcomes.ts';
import { notAllowed, refuse } from '../cluster/controller/change-outcomes.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

const TIMEOUT_MS = 10_000;
const SALT_BYTES_MAX = 1_024;

export function alterUserScramCredentialsHandler({ cluster, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: alterUserScramCredentialsApi,
    access: [CLUSTER.alter],
    async handle(request, context) {
      const users = [...new Set([...request.deletions, ...request.upsertions].map(({ name }) => name))];
      const answer = (outcomeOf: (user: string) => Outcome) => ({
        throttleTimeMs: 0,
        results: users.map((user) => {
          const { errorCode, errorMessage } = outcomeOf(user);
          return { user, errorCode, errorMessage };
        }),
      });
      if (!context.isAllowed(CLUSTER.alter)) return answer(() => notAllowed(CLUSTER.alter));
      const refusals = refusalsOf(request);
      const changes = changesOf(request, refusals);
      const changed = await cluster.change<'alterScramCredentials'>(
        { kind: 'alterScramCredentials', ...changes },
        { timeoutMs: TIMEOUT_MS, asker: context.asker },
      );
      if (changed.kind === 'failed') return answer((user) => refusals.get(user) ?? changed.outcome);
      const byUser = new Map<string, Outcome>(changed.result.map((outcome) => [outcome.user, outcome]));
      const isDone = ({ user }: { user: string }): boolean => byUser.get(user)?.errorCode === ErrorCode.NONE;
      const deleted = changes.deletions.filter(isDone);
      const set = changes.upsertions.filter(isDone);
      if (deleted.length + set.length > 0) {
        const shown = set.map(({ user, mechanism, iterations }) => ({ user, mechanism, iterations }));
        audit.changed(context, 'users', { deleted, set: shown });
      }
      return answer((user) => refusals.get(user) ?? byUser.get(user)!);
    },
  });
}

/** Errors by user, from checks that the controller cannot make without the salted password. */
function refusalsOf({ deletions, upsertions }: AlterUserScramCredentialsRequest): ReadonlyMap<string, Outcome> {
  const refusals = new Map<string, Outcome>();
  const no = (errorCode: ErrorCode, message: string) => refuse(errorCode, message);
  for (const [name, times] of countBy([...deletions, ...upsertions], ({ name }) => name)) {
    if (times === 1) continue;
    refusals.set(
      name,
      no(
        ErrorCode.DUPLICATE_RESOURCE,
        'A user cannot be altered twice in the same request: send one request for each mechanism',
      ),
    );
  }
  for (const { name, mechanism } of [...deletions, ...upsertions]) {
    if (mechanismOf(mechanism) !== undefined) continue;
    refusals.set(name, no(ErrorCode.UNSUPPORTED_SASL_MECHANISM, `Unknown SCRAM mechanism ${mechanism}`));
  }
  for (const { name, mechanism, salt, saltedPassword } of upsertions) {
    const hashBytes = mechanismOf(mechanism)?.hashBytes;
    if (hashBytes === undefined || refusals.has(name)) continue;
    if (saltedPassword.length !== hashBytes) {
      const problem = `The salted password has ${saltedPassword.length} bytes instead of ${hashBytes}`;
      refusals.set(name, no(ErrorCode.UNACCEPTABLE_CREDENTIAL, problem));
    } else if (salt.length === 0 || salt.length > SALT_BYTES_MAX) {
      const problem = `The salt has ${salt.length} bytes, but must have 1 to ${SALT_BYTES_MAX}`;
      refusals.set(name, no(ErrorCode.UNACCEPTABLE_CREDENTIAL, problem));
    }
  }
  return refusals;
}

function changesOf(
  { deletions, upsertions }: AlterUserScramCredentialsRequest,
  refusals: ReadonlyMap<string, Outcome>,
): ScramCredentialChanges {
  const isAccepted = ({ name }: { name: string }): boolean => !refusals.has(name);
  return {
    deletions: deletions.filter(isAccepted).map(({ name, mechanism }) => ({ user: name, mechanism })),
    upsertions: upsertions.filter(isAccepted).map(({ name, mechanism, iterations, salt, saltedPassword }) => {
      const { storedKey, serverKey } = keysOf(mechanismOf(mechanism)!, saltedPassword);
      return {
        user: name,
        mechanism,
        iterations,
        salt: toHex(salt),
        storedKey: toHex(storedKey),
        serverKey: toHex(serverKey),
      };
    }),
  };
}

function mechanismOf(code: number) {
  return SCRAM_MECHANISMS.find((each) => each.code === code);
}
