/** DescribeUserScramCredentials and AlterUserScramCredentials. */
import { beforeEach, describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { keysOf, SCRAM_MECHANISMS, saltPassword } from '../../kafka-protocol/sasl/scram-keys.ts';
import { toHex } from '../../std/hex.ts';
import { alterUserScramCredentialsHandler } from './alter-user-scram-credentials.ts';
import { describeUserScramCredentialsHandler } from './describe-user-scram-credentials.ts';

const SALT = Buffer.from('salt');
const [SHA256] = SCRAM_MECHANISMS;
const SALTED = saltPassword(SHA256!, 'pencil', { salt: SALT, iterations: 4096 });
const upsertion = { name: 'alice', mechanism: 1, iterations: 4096, salt: SALT, saltedPassword: SALTED };

let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
});
const errorsOf = async (request: object) => {
  const handler = alterUserScramCredentialsHandler(broker.services);
  const { results } = (await handler.handle({ deletions: [], upsertions: [], ...request }, broker.context(0))) as {
    results: { user: string; errorCode: number }[];
  };
  return results.map(({ user, errorCode }) => [user, errorCode]);
};
const describeUsers = (users: string[] | null) => {
  const handler = describeUserScramCredentialsHandler(broker.services);
  return handler.handle({ users: users?.map((name) => ({ name })) ?? null }, broker.context(0));
};

describe('users', () => {
  test('are stored without their salted password', async () => {
    expect(await errorsOf({ upsertions: [upsertion] })).toEqual([['alice', 0]]);
    const [credential] = [...broker.security.credentials.values()];
    const { storedKey, serverKey } = keysOf(SHA256!, SALTED);
    expect(credential).toMatchObject({ storedKey: toHex(storedKey), serverKey: toHex(serverKey) });
    expect(JSON.stringify(credential)).not.toContain(toHex(SALTED));
    expect(describeUsers(null)).toMatchObject({
      results: [{ user: 'alice', errorCode: 0, credentialInfos: [{ mechanism: 1, iterations: 4096 }] }],
    });
  });

  test('are rejected if their credential is unusable', async () => {
    const upsertions = [
      { ...upsertion, name: 'short', saltedPassword: SALTED.subarray(1) },
      { ...upsertion, name: 'saltless', salt: new Uint8Array(0) },
      { ...upsertion, name: 'odd', mechanism: 3 },
      { ...upsertion, name: 'fine' },
    ];
    const deletions = [{ name: 'unknown', mechanism: 1 }];
    expect(await errorsOf({ deletions, upsertions })).toEqual([
      ['unknown', 91],
      ['short', 93],
      ['saltless', 93],
      ['odd', 33],
      ['fine', 0],
    ]);
  });

  test('are not changed by a request that names them twice, even with different mechanisms', async () => {
    const sha512 = { ...upsertion, mechanism: 2, saltedPassword: new Uint8Array(64) };
    expect(await errorsOf({ upsertions: [upsertion, sha512, { ...upsertion, name: 'bob' }] })).toEqual([
      ['alice', 92],
      ['bob', 0],
    ]);
    const deletions = [{ name: 'bob', mechanism: 1 }];
    expect(await errorsOf({ deletions, upsertions: [{ ...sha512, name: 'bob' }] })).toEqual([['bob', 92]]);
    expect(describeUsers(null)).toMatchObject({ results: [{ user: 'bob', credentialInfos: [{ mechanism: 1 }] }] });
  });

  test('get errors when described by an unknown or duplicate name', () => {
    expect(describeUsers(['eve', 'bob', 'bob'])).toMatchObject({
      results: [
        { user: 'eve', errorCode: 91, credentialInfos: [] },
        { user: 'bob', errorCode: 92, credentialInfos: [] },
      ],
    });
  });
});
