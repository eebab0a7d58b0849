/** DescribeUserScramCredentials (50). An empty or null list means all users. */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { describeUserScramCredentialsApi } from '../../kafka-protocol/messages/describe-user-scram-credentials.ts';
import { countBy } from '../../std/count-by.ts';
import { OK, refuse } from '../cluster/controller/change-outcomes.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { ScramCredential } from '../security/scram-credential.ts';
import type { HandlerServices } from './handler-services.ts';

const TWICE = refuse(ErrorCode.DUPLICATE_RESOURCE, 'This user is in the request more than once');
const UNKNOWN = refuse(ErrorCode.RESOURCE_NOT_FOUND, 'There is no such user');

export function describeUserScramCredentialsHandler({ cluster }: HandlerServices): AnyHandler {
  return defineHandler({
    api: describeUserScramCredentialsApi,
    access: [CLUSTER.describe],
    handle({ users }, context) {
      if (!context.isAllowed(CLUSTER.describe)) {
        return { throttleTimeMs: 0, errorCode: CLUSTER.describe.errorCode, errorMessage: null, results: [] };
      }
      const known = byUser(cluster.image.security.credentials.values());
      const times = countBy(users ?? [], ({ name }) => name);
      const names = times.size === 0 ? [...known.keys()].sort() : [...times.keys()];
      const results = names.map((user) => {
        const credentials = known.get(user) ?? [];
        const { errorCode, errorMessage } =
          (times.get(user) ?? 1) > 1 ? TWICE : credentials.length === 0 ? UNKNOWN : OK;
        const shown = errorCode === ErrorCode.NONE ? credentials : [];
        const credentialInfos = shown
          .map(({ mechanism, iterations }) => ({ mechanism, iterations }))
          .sort((left, right) => left.mechanism - right.mechanism);
        return { user, errorCode, errorMessage, credentialInfos };
      });
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, results };
    },
  });
}

function byUser(credentials: Iterable<ScramCredential>): Map<string, ScramCredential[]> {
  const users = new Map<string, ScramCredential[]>();
  for (const credential of credentials) {
    const own = users.get(credential.user);
    if (own === undefined) users.set(credential.user, [credential]);
    else own.push(credential);
  }
  return users;
}
