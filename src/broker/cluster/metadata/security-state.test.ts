import { expect, test } from 'vitest';
import { credentialKey } from '../../security/scram-credential.ts';
import { PersistentMap } from './persistent-map.ts';
import { NO_SECURITY, ownUsers, type SecurityState } from './security-state.ts';

function withUsers(keys: Record<string, string>): SecurityState {
  const rest = { mechanism: 2, iterations: 4096, salt: '00', serverKey: '00', id: '01' };
  const credentials = Object.entries(keys).map(([user, storedKey]) => ({ user, storedKey, ...rest }));
  return { ...NO_SECURITY, credentials: PersistentMap.from(credentials.map((each) => [credentialKey(each), each])) };
}

test('a restore lists the users that the old cluster had deleted or given another password', () => {
  const own = withUsers({ same: 'aa', changed: 'aa', deleted: 'aa' });
  expect(ownUsers(own, withUsers({ same: 'aa', changed: 'bb', other: 'cc' }))).toEqual(['changed', 'deleted']);
});
