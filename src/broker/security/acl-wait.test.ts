import { expect, test } from 'vitest';
import { OPERATION, PATTERN_TYPE, PERMISSION, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import { ITEMS_PER_STEP } from '../../std/steps.ts';
import { PersistentMap } from '../cluster/metadata/persistent-map.ts';
import { type Acl, aclKey } from './acl.ts';
import { AclWait } from './acl-wait.ts';
import { AclAuthorizer } from './authorizer.ts';

const READ = { resourceType: RESOURCE_TYPE.topic, operation: OPERATION.read };
const ALICE = { principal: 'User:alice', clientHost: '10.0.0.1', listener: 'SSL' } as const;

function entryOf(name: string): [string, Acl] {
  const rest = { patternType: PATTERN_TYPE.literal, host: '*', permission: PERMISSION.allow };
  const acl = { ...READ, ...rest, name, principal: ALICE.principal };
  return [aclKey(acl), acl];
}

function setUp() {
  const state = { acls: PersistentMap.from(Array.from({ length: 3 * ITEMS_PER_STEP }, (_, at) => entryOf(`t${at}`))) };
  const noExceptions = { superUsers: new Set<string>(), superUserListeners: undefined, allowsIfNoAcl: false };
  const authorizer = new AclAuthorizer({ ...noExceptions, acls: () => state.acls });
  const turns: (() => void)[] = [];
  const wait = new AclWait(authorizer, { soon: (turn) => void turns.push(turn) });
  const mayRead = (name: string): boolean => authorizer.rightsOf(ALICE).has({ ...READ, errorCode: 29 }, name);
  return { state, turns, wait, mayRead };
}

test('requests wait while many ACLs are indexed in turns, but not for a small change', () => {
  const { state, turns, wait, mayRead } = setUp();
  const retried: string[] = [];
  for (const name of ['first', 'second']) expect(wait.holds(() => retried.push(name))).toBe(true);
  let count = 0;
  for (; turns.length > 0; count++) turns.shift()!();
  expect([count, retried]).toEqual([3, ['first', 'second']]);
  state.acls = state.acls.withChanges([entryOf('new')]);
  expect(wait.holds(() => undefined)).toBe(false);
  expect(['t5999', 'new', 'other'].map(mayRead)).toEqual([true, true, false]);
});

test('a decision during the indexing uses the newest ACLs', () => {
  const { state, wait, mayRead } = setUp();
  wait.holds(() => undefined);
  state.acls = state.acls.withChanges([entryOf('new')], [entryOf('t1')[0]]);
  expect(['t1', 't5999', 'new'].map(mayRead)).toEqual([false, true, true]);
});
