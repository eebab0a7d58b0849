import { describe, expect, test } from 'vitest';
import { creationsOf, filtersOf } from './acl-options.ts';

const short = (options: Parameters<typeof creationsOf>[0]) =>
  creationsOf(options).map((each) => [
    each.principal,
    `${each.permissionType} ${each.operation} ${each.resourceType}/${each.resourcePatternType} ${each.resourceName}`,
  ]);

describe('creationsOf()', () => {
  test('grants the operations that a producer and a consumer need', () => {
    expect(short({ user: 'a', producer: true, topic: ['t'] }).map(([, acl]) => acl)).toEqual([
      '3 4 2/3 t',
      '3 8 2/3 t',
      '3 5 2/3 t',
    ]);
    expect(short({ user: 'a', consumer: true, topic: ['t'], group: ['g'], prefixed: true })).toEqual([
      ['User:a', '3 3 2/4 t'],
      ['User:a', '3 8 2/4 t'],
      ['User:a', '3 3 3/4 g'],
    ]);
  });

  test('accepts operation names in any spelling', () => {
    const operation = ['describe-configs', 'ALTER_CONFIGS', 'IdempotentWrite'];
    expect(short({ user: '*', cluster: true, operation, deny: true, prefixed: true })).toEqual([
      ['User:*', '2 10 4/3 kafka-cluster'],
      ['User:*', '2 11 4/3 kafka-cluster'],
      ['User:*', '2 12 4/3 kafka-cluster'],
    ]);
  });

  test.each([
    [{ topic: ['t'], operation: ['read'] }, '--user'],
    [{ user: 'a', operation: ['read'] }, '--topic'],
    [{ user: 'a', topic: ['t'] }, '--operation'],
    [{ user: 'a', topic: ['t'], operation: ['fly'] }, 'Unknown operation "fly"'],
    [{ user: 'a', topic: ['t'], consumer: true }, '--group'],
    [{ user: 'a', topic: ['t'], cluster: true, producer: true }, 'CLUSTER'],
  ])('says what is missing: %j', (options, sentence) => {
    expect(() => creationsOf(options)).toThrow(sentence);
  });
});

describe('filtersOf()', () => {
  test('matches anything for omitted options', () => {
    expect(filtersOf({ user: 'a' })).toEqual([
      {
        principalFilter: 'User:a',
        hostFilter: null,
        permissionType: 1,
        operation: 1,
        resourceTypeFilter: 1,
        resourceNameFilter: null,
        patternTypeFilter: 1,
      },
    ]);
  });

  test('matches the ACLs that add creates from the same options', () => {
    const options = { user: 'a', producer: true, topic: ['t', 'u'] };
    expect(filtersOf(options).map(({ operation, resourceNameFilter }) => [operation, resourceNameFilter])).toEqual(
      creationsOf(options).map(({ operation, resourceName }) => [operation, resourceName]),
    );
  });
});
