import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { indentJson } from './indent-json.ts';

it('indents as JSON.stringify does, wherever the text is cut', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 4 })), fc.nat(), (value, at) => {
      const text = JSON.stringify(value);
      expect(indentJson(text, false)).toBe(JSON.stringify(value, null, 2));
      const part = text.slice(0, 1 + (at % text.length));
      expect(indentJson(part, true)?.replace(/\s/g, '')).toBe(part.replace(/\s/g, ''));
    }),
  );
});

it('keeps numbers and repeated keys as they were written', () => {
  expect(indentJson('{"a":9223372036854775807,"a":1.50}', false)).toBe(
    '{\n  "a": 9223372036854775807,\n  "a": 1.50\n}',
  );
});

it('does not indent invalid JSON, and limits the output for deep nesting', () => {
  expect(indentJson('{"total":1 940}', false)).toBeUndefined();
  expect(indentJson('[INFO] a line of a log', true)).toBeUndefined();
  expect(indentJson('['.repeat(10_000), true)!.length).toBeLessThan(400_000);
});
