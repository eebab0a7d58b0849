import { expect, it } from 'vitest';
import type { Acl } from '../../client/admin/acls.ts';
import { tellRights } from './tell-rights.ts';

const READ = {
  principal: 'User:ada',
  permission: 'ALLOW',
  operation: 'READ',
  resource: 'TOPIC',
  pattern: 'LITERAL',
  name: 'a',
  host: '*',
};

it.each<[string, Partial<Acl>[]]>([
  ['ada may see, read and write to the topic a', [{ operation: 'WRITE' }, {}, { operation: 'DESCRIBE' }]],
  [
    'ada may not read or delete the topic a; ada may read the topic a',
    [{}, { permission: 'DENY' }, { permission: 'DENY', operation: 'DELETE' }],
  ],
  ['ada may read the topic a; ada may write to the topic a 10.0.0.1', [{}, { operation: 'WRITE', host: '10.0.0.1' }]],
  ['everybody may join any group', [{ principal: 'User:*', resource: 'GROUP', name: '*' }]],
  ['ada may read topics that begin with *', [{ pattern: 'PREFIXED', name: '*' }]],
  ['ada may do anything with the cluster', [{ resource: 'CLUSTER', operation: 'ALL' }]],
])('%s', (expected, acls) => {
  const rights = tellRights(acls.map((acl) => ({ ...READ, ...acl })));
  const sentences = rights.map(({ who = 'everybody', may, on, target, host }) =>
    [who, may, on, target, host].join(' ').trim(),
  );
  expect(sentences.join('; ')).toBe(expected);
});
