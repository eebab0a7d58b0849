import { expect, test } from 'vitest';
import { avroRecord } from '../../../../../../test/support/schema-helpers.ts';
import { TypedTable } from '../../../../../../test/support/typed-table.ts';
import type { SchemaType } from '../../../../../std/schema-source.ts';

const CARD = avroRecord('Card', { last4: 'int' });
const BANK = avroRecord('Bank', { iban: 'string' });
const paidBy = (...branches: unknown[]) => avroRecord('Order', { pay: ['null', ...branches] });
const message = (fields: string) => `syntax = "proto3"; message M { ${fields} }`;
const object = (properties: object) => ({ type: 'object', properties });

/** Each version is one commit. */
function rowsAfter(type: SchemaType, ...versions: [schema: unknown, ...values: object[]][]) {
  const table = new TypedTable();
  for (const [schema, ...values] of versions) {
    const id = table.register(schema, type);
    const json = (value: object) => Buffer.concat([Buffer.of(0, 0, 0, 0, id), Buffer.from(JSON.stringify(value))]);
    expect(table.write(...values.map((value) => (type === 'JSON' ? json(value) : ([id, value] as const))))).toEqual([]);
  }
  return table.currentRows();
}

test.each([
  ['int32 b = 1; int32 a = 2;', { b: 3, a: 4 }, { b: 1, a: 2 }],
  ['int32 c = 1; int32 a = 2;', { c: 3, a: 4 }, { c: 1, a: 2 }],
  ['string a = 3; int32 c = 1;', { c: 3, a: 'x' }, { c: 1, b: 2 }],
  ['int32 a = 3;', { a: 3 }, { a__old: 1, b: 2 }],
])('the names a and b go with their fields to %s', (fields, value, older) => {
  expect(
    rowsAfter('PROTOBUF', [message('int32 a = 1; int32 b = 2;'), { a: 1, b: 2 }], [message(fields), value]),
  ).toEqual([older, value]);
});

test('columns that two messages share keep their names, so swapped fields change columns', () => {
  const first = message('int32 a = 1; int32 b = 2;');
  const value = { a: 1, b: 2 };
  expect(
    rowsAfter(
      'PROTOBUF',
      [first, value],
      [first.replace('M', 'N'), value],
      [message('int32 b = 1; int32 a = 2;'), value],
    ),
  ).toEqual([value, value, value]);
});

test('a record stays in its columns when its union grows or shrinks', () => {
  const [plain, card, bank] = [
    { pay: { last4: 1 } },
    { pay: { Card: { last4: 1 } } },
    { pay: { Bank: { iban: 'x' } } },
  ];
  expect(rowsAfter('AVRO', [paidBy(CARD), plain], [paidBy(BANK, CARD), card, bank])).toEqual([plain, plain, bank]);
  expect(rowsAfter('AVRO', [paidBy(BANK, CARD), card], [paidBy(CARD), plain])).toEqual([card, card]);
  expect(rowsAfter('AVRO', [CARD, plain.pay], [[BANK, CARD], card.pay, bank.pay])).toEqual([
    plain.pay,
    plain.pay,
    { value: bank.pay },
  ]);
  expect(rowsAfter('AVRO', [[BANK, CARD], card.pay], [CARD, plain.pay])).toEqual([
    { value: card.pay },
    { value: card.pay },
  ]);
});

test('a scalar stays in its column when its union grows', () => {
  expect(
    rowsAfter(
      'AVRO',
      [paidBy('int'), { pay: 1 }],
      [paidBy('string', 'long'), { pay: { long: 2 } }, { pay: { string: 'x' } }],
    ),
  ).toEqual([{ pay: 1 }, { pay: 2, pay__struct: { long: 2 } }, { pay__struct: { string: 'x' } }]);
});

test('columns that do not name their record get a copy of the branch with their fields', () => {
  const table = new TypedTable();
  table.write([table.register(paidBy(CARD)), { pay: { last4: 1 } }]);
  table.forgetHistory();
  table.write([table.register(paidBy(BANK, CARD)), { pay: { Card: { last4: 2 } } }]);
  expect(table.currentRows()[1]).toEqual({ pay: { last4: 2, Card: { last4: 2 } } });
});

test("pydantic's decimals, times without a zone and tagged unions become columns", () => {
  const price = { anyOf: [{ type: 'number' }, { type: 'string' }] };
  const paid = object({ kind: { const: 'paid' }, price, at: { type: 'string', format: 'date-time' } });
  const sent = { kind: 'sent', parcel: 'p' };
  const events = { oneOf: [paid, object({ kind: { const: 'sent' }, parcel: { type: 'string' } })] };
  const values = [{ price: '19.99', at: '1970-01-01T00:00:01' }, { price: 5, at: '1970-01-01T00:00:02Z' }, sent];
  expect(rowsAfter('JSON', [events, ...values])).toEqual([
    { price: '19.99', at__timestamp: 1e6 },
    { price: '5', at: 2e6 },
    sent,
  ]);
  // A column that has the union as text goes on.
  expect(rowsAfter('JSON', [{}, sent], [events, sent])[1]).toEqual({ ...sent, value: JSON.stringify(sent) });
});
