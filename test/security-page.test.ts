import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { codeName, OPERATION, RESOURCE_TYPE } from '../src/kafka-protocol/acl-codes.ts';
import { kafkaHandlers } from './fakes/kafka-handlers.ts';

const RIGHT = /\b(?:TOPIC|GROUP|CLUSTER|TRANSACTIONAL_ID) [A-Z_]+/g;

test('docs/security.md lists the permissions that handlers check', () => {
  const handlers = kafkaHandlers();
  const asked = [...handlers.all()].map(({ api, access }) => [
    api.name,
    access.map((right) => `${codeName(RESOURCE_TYPE, right.resourceType)} ${codeName(OPERATION, right.operation)}`),
  ]);
  const page = readFileSync(new URL('../docs/security.md', import.meta.url), 'utf8');
  const table = page.split('### What requests need')[1]!.split('\n## ')[0]!;
  const told = table.split('\n').flatMap((line) => {
    const [, names = '', ...rest] = line.split('|');
    const rights = rest.join('|').match(RIGHT) ?? [];
    return /^ [A-Z]/.test(names) ? names.split(',').map((name) => [name.trim(), rights]) : [];
  });
  const sorted = (rows: typeof asked) =>
    Object.fromEntries(rows.map(([name, rights]) => [name, [...new Set(rights)].sort()]));
  expect(sorted(told)).toEqual(sorted(asked));
});
