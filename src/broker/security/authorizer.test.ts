import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { OPERATION, PATTERN_TYPE, PERMISSION, RESOURCE_TYPE } from '../../kafka-protocol/acl-codes.ts';
import { PersistentMap } from '../cluster/metadata/persistent-map.ts';
import { type Acl, aclKey } from './acl.ts';
import { AclAuthorizer, type Client } from './authorizer.ts';
import type { Principal } from './principal.ts';
import { CLUSTER, type Right, TOPIC } from './rights.ts';

const CLIENT: Client = { principal: 'User:alice', clientHost: '10.0.0.1', listener: 'SASL_SSL' };
const OPTIONS = { superUsers: new Set<string>(), superUserListeners: undefined, allowsIfNoAcl: false };

const acl = fc.record({
  resourceType: fc.constantFrom(RESOURCE_TYPE.topic, RESOURCE_TYPE.group),
  patternType: fc.constantFrom(PATTERN_TYPE.literal, PATTERN_TYPE.prefixed),
  name: fc.constantFrom('*', 'a', 'ab', 'abc', 'b', 'hardcode'),
  principal: fc.constantFrom('User:alice', 'User:bob', 'User:*', 'Group:alice'),
  host: fc.constantFrom('*', '10.0.0.1', '::ffff:10.0.0.1', '10.0.0.0/8', '0:0:0:0:0:0:0:1', 'fd00::/8'),
  operation: fc.integer({ min: 2, max: 14 }),
  permission: fc.constantFrom(PERMISSION.allow, PERMISSION.allow, PERMISSION.deny),
});
const request = fc.record({
  principal: fc.constantFrom<Principal>('User:alice', 'User:bob', 'User:eve'),
  clientHost: fc.constantFrom('10.0.0.1', '::1', '::ffff:10.0.0.1', '11.0.0.1', 'fd00::7'),
  resourceType: fc.constantFrom(RESOURCE_TYPE.topic, RESOURCE_TYPE.group),
  operation: fc.integer({ min: 3, max: 14 }),
  name: fc.constantFrom('a', 'ab', 'abcd', 'b', 'c', '*'),
});
type Request = typeof request extends fc.Arbitrary<infer T> ? T : never;

const mapOf = (acls: readonly Acl[]) => PersistentMap.from(acls.map((each) => [aclKey(each), each]));

function isAllowed(authorizer: AclAuthorizer, asked: Request): boolean {
  const right: Right = { ...asked, errorCode: 29 };
  return authorizer.rightsOf({ ...asked, listener: 'SASL_SSL' }).has(right, asked.name);
}

/** A naive reference implementation of the documented rules. */
function decide(acls: readonly Acl[], asked: Request, allowsIfNoAcl: boolean): boolean {
  const hosts: Record<string, readonly string[]> = {
    '10.0.0.1': ['*', '10.0.0.1', '::ffff:10.0.0.1', '10.0.0.0/8'],
    '::ffff:10.0.0.1': ['*', '10.0.0.1', '::ffff:10.0.0.1', '10.0.0.0/8'],
    '::1': ['*', '0:0:0:0:0:0:0:1'],
    '11.0.0.1': ['*'],
    'fd00::7': ['*', 'fd00::/8'],
  };
  const implied: Record<number, readonly number[]> = {
    [OPERATION.describe]: [OPERATION.read, OPERATION.write, OPERATION.delete, OPERATION.alter],
    [OPERATION.describeConfigs]: [OPERATION.alterConfigs],
  };
  const named = acls.filter(({ resourceType, patternType, name }) => {
    if (resourceType !== asked.resourceType) return false;
    return patternType === PATTERN_TYPE.prefixed ? asked.name.startsWith(name) : name === '*' || name === asked.name;
  });
  if (named.length === 0) return allowsIfNoAcl;
  const fitting = named.filter(({ principal, host, operation, permission }) => {
    const operations = [asked.operation, OPERATION.all, ...(permission === 3 ? (implied[asked.operation] ?? []) : [])];
    const isHim = principal === asked.principal || principal === 'User:*';
    return isHim && hosts[asked.clientHost]!.includes(host) && operations.includes(operation);
  });
  return fitting.length > 0 && fitting.every(({ permission }) => permission === PERMISSION.allow);
}

describe('AclAuthorizer', () => {
  test('agrees with the reference implementation, also as ACLs change', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.array(acl, { maxLength: 12 }), { minLength: 1, maxLength: 3 }),
        fc.array(request, { minLength: 1, maxLength: 10 }),
        fc.boolean(),
        (versions, requests, allowsIfNoAcl) => {
          let acls = mapOf([]);
          const authorizer = new AclAuthorizer({ ...OPTIONS, allowsIfNoAcl, acls: () => acls });
          for (const version of versions) {
            acls = acls.withChanges(mapOf(version), [...acls.keys()].slice(0, 5));
            const now = [...acls.values()];
            for (const asked of [...requests, ...requests]) {
              expect(isAllowed(authorizer, asked)).toBe(decide(now, asked, allowsIfNoAcl));
            }
          }
        },
      ),
      { numRuns: 1000 },
    );
  });

  test('never allows more after a DENY is added', async () => {
    await fc.assert(
      fc.property(fc.array(acl, { maxLength: 12 }), acl, request, (acls, another, asked) => {
        const before = new AclAuthorizer({ ...OPTIONS, acls: () => mapOf(acls) });
        const denying = mapOf([...acls, { ...another, permission: PERMISSION.deny }]);
        const after = new AclAuthorizer({ ...OPTIONS, acls: () => denying });
        if (isAllowed(after, asked)) expect(isAllowed(before, asked)).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  test.each<[string, readonly Partial<Acl>[], boolean]>([
    ['nothing', [], false],
    ['a topic', [{ name: 'a' }], true],
    ['a topic that is denied by its beginning', [{ name: 'abc' }, { name: 'a', patternType: 4, permission: 2 }], false],
    [
      'a beginning with one name denied',
      [
        { name: 'a', patternType: 4 },
        { name: 'a', permission: 2 },
      ],
      true,
    ],
    ['a topic while all are denied', [{ name: 'a' }, { name: '*', permission: 2 }], false],
    ['all topics but one', [{ name: '*' }, { name: 'a', permission: 2 }], true],
    ['a topic, to read', [{ name: 'a', operation: OPERATION.read }], false],
  ])('knows whether there is any topic to write to: %s', (_, some, expected) => {
    const whole = { resourceType: 2, patternType: 3, name: '*', principal: 'User:alice', host: '*', operation: 4 };
    const acls = mapOf(some.map((each) => ({ ...whole, permission: 3, ...each })));
    const authorizer = new AclAuthorizer({ ...OPTIONS, acls: () => acls });
    expect(authorizer.rightsOf(CLIENT).hasSomewhere(TOPIC.write)).toBe(expected);
  });

  test('gives super users full access, but only on super.users.listeners', () => {
    const authorizer = new AclAuthorizer({
      acls: () => mapOf([]),
      superUsers: new Set(['User:alice']),
      superUserListeners: new Set(['INTERNAL']),
      allowsIfNoAcl: false,
    });
    const isSuper = (listener: string) => authorizer.rightsOf({ ...CLIENT, listener }).has(CLUSTER.alter);
    expect([isSuper('CLIENT'), isSuper('INTERNAL'), isSuper('CLIENT')]).toEqual([false, true, false]);
  });
});
