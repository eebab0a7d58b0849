import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { indentJson } from './indent-json.ts';

it('indents as JSON.stringify does, wherever the text is cut', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 4 })), fc.nat(), (value, at) => {
      const text = JSON.stringify(value);
      expect(indentJson(text)).toBe(JSON.stringify(value, null, 2));
      const part = text.slice(0, 1 + (at % text.length));
      expect(indentJson(part).replace(/\s/g, '')).toBe(part.replace(/\s/g, ''));
    }),
  );
});

it('keeps numbers and repeated keys as they were written', () => {
  expect(indentJson('{"a":9223372036854775807,"a":1.50}')).toBe('{\n  "a": 9223372036854775807,\n  "a": 1.50\n}');
});

it('limits the output for deep nesting', () => {
  expect(indentJson('['.repeat(10_000)).length).toBeLessThan(400_000);
});
