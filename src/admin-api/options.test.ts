import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CommandRefusal } from './command-refusal.ts';
import { flag, integer, listOf, optional, parseOptions, text } from './options.ts';

const SHAPE = { topic: text, brokers: optional(listOf(integer)), isConfirmed: flag };

test('treats null as absent, and drops options that it does not know', () => {
  expect(parseOptions(SHAPE, '{"topic":"t","brokers":null,"newer":1}')).toEqual({ topic: 't' });
});

test.each([
  ['{}', 'The option "topic" must be a string'],
  ['{"topic":"t","brokers":[1.5]}', 'The option "brokers" must be a list in which each item is an integer'],
  ['{"topic":"t","isConfirmed":"no"}', 'The option "isConfirmed" must be true or false'],
  ['{', 'The options must be a JSON object'],
])('rejects %s with a message that says what is expected', (json, message) => {
  expect(() => parseOptions(SHAPE, json)).toThrow(message);
});

test('throws nothing but a refusal, as any other error would stop the broker', async () => {
  const fields = fc.dictionary(fc.constantFrom('topic', 'brokers', 'isConfirmed', 'toString'), fc.jsonValue());
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string(),
        fc.json(),
        fields.map((each) => JSON.stringify(each)),
      ),
      (json) => {
        try {
          return typeof parseOptions(SHAPE, json).topic === 'string';
        } catch (error) {
          return error instanceof CommandRefusal;
        }
      },
    ),
  );
});
