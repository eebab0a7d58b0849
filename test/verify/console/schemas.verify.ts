/** Subjects and their versions, and records that are shown, found and written with a schema. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Producer } from '../../../src/client/producer.ts';
import { avroRecord } from '../../support/schema-helpers.ts';
import { lookOver } from './look-over.ts';
import { Stage, sees } from './stage.ts';

const stage = new Stage();

async function register(name: string, text: string, ...flags: string[]): Promise<void> {
  writeFileSync(join(stage.directory, name), text);
  await stage.flotilla('schemas', 'register', join(stage.directory, name), ...flags);
}

it('lists subjects, and shows what a version changed', async () => {
  await stage.flotilla('topics', 'create', 'orders', '--partitions', '1');
  const order = avroRecord('Order', {
    id: 'long',
    total: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 },
  });
  const fields = [...order.fields, { name: 'coupon', type: ['null', 'string'], default: null }];
  for (const schema of [order, { ...order, fields }])
    await register('order.avsc', JSON.stringify(schema), '-t', 'orders');
  await register('money.proto', 'syntax = "proto3"; message Money { int64 cents = 1; }', '-s', 'shop.money');
  const page = await stage.open('/schemas');
  await sees(page, /2 subjects.*shop\.money\s+Protobuf/s);
  await lookOver(page, 'schemas-list');
  await page.getByText('orders-value').click();
  await page.locator('ins', { hasText: 'coupon' }).waitFor();
  await lookOver(page, 'schemas-subject');
});

it('writes a record with the latest version, and finds it by an exact 64-bit field', async () => {
  const unknown = { timestamp: Date.now(), value: Buffer.of(0, 0, 0, 0, 99, 2) };
  await (await Producer.open(stage.client, 'orders')).send([unknown]);
  const page = await stage.open('/topic?name=orders');
  await page.getByRole('button', { name: 'Write a record…' }).click();
  await sees(page, 'Encode the JSON with version 2 of orders-value');
  await page.locator('textarea').first().fill('{"id":9007199254740993,"total":12.5}');
  await lookOver(page, 'schemas-write');
  await page.getByRole('button', { name: 'Write', exact: true }).click();
  await sees(page, '9007199254740993');
  await page.goto('/messages?topic=orders');
  await sees(page, /orders-value, version 2.*12\.50/s);
  await lookOver(page, 'schemas-records');
  await page.getByLabel('JSON field').pressSequentially('id = 9007199254740993\n');
  await sees(page, /\s1 found/);
});

it('decodes Protobuf without indexes only once the topic names its message', async () => {
  await stage.flotilla('topics', 'create', 'parcels', '--partitions', '1');
  const text = 'syntax = "proto3"; message Address { string street = 1; } message Parcel { string code = 1; }';
  await register('parcel.proto', text, '-t', 'parcels');
  const value = Buffer.concat([Buffer.of(0, 0, 0, 0, 4, 10, 3), Buffer.from('p-1'), Buffer.of(16, 7)]);
  await (await Producer.open(stage.client, 'parcels')).send([{ timestamp: Date.now(), value }]);
  const page = await stage.open('/messages?topic=parcels');
  await sees(page, 'iceberg.schema.message');
  await lookOver(page, 'schemas-unnamed-message');
  await stage.flotilla('topics', 'alter', 'parcels', 'iceberg.schema.message=Parcel');
  await expect
    .poll(
      async () => {
        await page.reload();
        await sees(page, 'parcels-value');
        return page.locator('body').innerText();
      },
      { timeout: 30_000, interval: 1_000 },
    )
    .toMatch(/"code".*p-1.*@unknown/s);
});
