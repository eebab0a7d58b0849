import { expect, it } from 'vitest';
import { planSchemas } from '../../../broker/cluster/schemas/plan-schemas.ts';
import type { SchemaEdit } from '../../../broker/cluster/schemas/schema-edit.ts';
import { SchemaState } from '../../../broker/cluster/schemas/schema-state.ts';
import { planTopicSchemas, refuseConflicts, type TopicSchemas } from './topic-schemas.ts';

type Version = readonly [subject: string, version: number, id: number, text: string, reference?: string];

function registry(...versions: readonly Version[]): SchemaState {
  return SchemaState.EMPTY.withEdits(
    versions.flatMap(([subject, version, id, text, reference]): SchemaEdit[] => {
      const references = reference === undefined ? [] : [{ name: 'r', subject: reference, version: 1 }];
      const identity = { guid: `guid-${text}`, exact: text, loose: text, metadata: '', ruleSet: '' };
      return [
        { op: 'schema', schema: { ...identity, id, type: 'AVRO', text: Buffer.from(text), references } },
        { op: 'version', version: { subject, version, id, isDeleted: false } },
      ];
    }),
  );
}

const captured = registry(
  ['money', 1, 1, 'money'],
  ['orders-value', 1, 2, 'order', 'money'],
  ['orders-shop.Refund', 1, 3, 'refund'],
  ['orders-eu-value', 1, 4, 'other'],
);

function restore(own: SchemaState, name = 'orders') {
  const { request, leftOut } = planTopicSchemas({ captured, own }, { name: 'orders', configs: new Map() }, name);
  const state = own.withEdits(planSchemas(own, request).edits);
  const added = request.versions.map(({ subject, version, id }) => `${subject} ${version} ${id}`).sort();
  return { state, added, leftOut };
}

it("restores only the topic's subjects and their references, under its new name, and once", () => {
  const { state, added } = restore(registry(), 'copy');
  expect(added).toEqual(['copy-shop.Refund 1 3', 'copy-value 1 2', 'money 1 1']);
  expect(restore(state, 'copy')).toMatchObject({ added: [], leftOut: [] });
});

it('keeps the latest version of a subject that is in use again', () => {
  const { state } = restore(registry(['orders-value', 1, 9, 'new']));
  expect(state.liveVersions('orders-value')).toMatchObject([{ id: 9 }]);
  expect(state.usesOf(2)).toEqual([{ subject: 'orders-value', version: 2, id: 2, isDeleted: true }]);
});

it.each([
  [registry(['users-value', 1, 2, 'user']), 'means another schema'],
  [registry().withEdits([{ op: 'retire', id: 2, exact: 'user' }]), 'meant another schema'],
  [registry(['money', 1, 9, 'coins']), 'money, which is another schema'],
  [registry(['users-value', 1, 1, 'user']), 'money, which cannot be restored'],
])('names a schema that conflicts, and restores the others (%#)', (own, reason) => {
  const { added, leftOut } = restore(own);
  expect(() => refuseConflicts({ leftOut } as TopicSchemas)).toThrow('--skip-schemas');
  expect(leftOut).toContainEqual({ id: 2, reason: expect.stringContaining(reason) });
  expect(added).toEqual(['orders-shop.Refund 1 3']);
});
