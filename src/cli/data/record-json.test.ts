import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { recordToJson } from '../../client/consumer/record-to-json.ts';
import { recordFromJson } from './record-json.ts';

it('round-trips any record through one line of JSON', async () => {
  const json = fc
    .tuple(fc.jsonValue({ maxDepth: 2 }), fc.nat(1))
    .map(([value, indent]) => JSON.stringify(value, null, indent));
  const text = fc.oneof(
    json,
    fc.string({ unit: 'binary' }),
    fc.constantFrom('[18446744073709551615, 1.0]', '{} ', '{]'),
  );
  const bytes = fc.option(fc.oneof(text, fc.uint8Array()).map((each) => Buffer.from(each)));
  const headers = fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 2 });
  await fc.assert(
    fc.property(fc.record({ timestamp: fc.nat(), key: bytes, value: bytes, headers }), (record) => {
      const line = recordToJson({ topic: 't', partition: 1 }, { ...record, offset: 2 });
      expect(line).not.toContain('\n');
      expect(recordFromJson(Buffer.from(line), 0)).toEqual(record);
    }),
  );
});

it.each([
  ['[]', 'Expected a JSON object'],
  ['{"id":1}', 'Unknown field "id"'],
  ['{"key":"a"}', '"value" is missing'],
  ['{"valueBase64":"?"}', '"valueBase64" is not Base64'],
  ['{"value":1,"timestamp":"today"}', '"timestamp" must be'],
  ['{"value":1,"headers":[1]}', '"headers" must be'],
])('rejects %s', (line, message) => {
  expect(() => recordFromJson(Buffer.from(line), 0)).toThrow(message);
});

it.each([
  ['kcat', '{"tstype":"create","ts":5,"broker":1,"headers":["h","1","h",null],"key":null,"payload":"b"}'],
  ['kafkajs', '{"timestamp":"5","headers":{"h":["1",null]},"value":"b"}'],
])('reads a record as %s has it', (_, line) => {
  const headers = [Buffer.from('1'), null].map((value) => ({ key: 'h', value }));
  expect(recordFromJson(Buffer.from(line), 0)).toEqual({ timestamp: 5, key: null, value: Buffer.from('b'), headers });
});
