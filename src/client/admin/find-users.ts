import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { describeUserScramCredentialsApi } from '../../kafka-protocol/messages/describe-user-scram-credentials.ts';
import { SCRAM_MECHANISMS } from '../../kafka-protocol/sasl/scram-keys.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';

/** A SCRAM user. */
export interface User {
  readonly user: string;
  readonly mechanism: string;
  readonly iterations: number;
}

export async function findUsers(client: KafkaClient, name?: string): Promise<User[]> {
  const { errorCode, errorMessage, results } = await client.ask({
    api: describeUserScramCredentialsApi,
    body: { users: name === undefined ? null : [{ name }] },
  });
  expectNone('Users', errorCode, errorMessage);
  return results.flatMap(({ user, credentialInfos, ...result }) => {
    if (result.errorCode !== ErrorCode.RESOURCE_NOT_FOUND) {
      expectNone(`User ${user}`, result.errorCode, result.errorMessage);
    }
    return credentialInfos.map(({ mechanism, iterations }) => ({ user, mechanism: nameOf(mechanism), iterations }));
  });
}

function nameOf(code: number): string {
  return SCRAM_MECHANISMS.find((each) => each.code === code)?.name ?? `${code}`;
}
