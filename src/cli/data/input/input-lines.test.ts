import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { inputLines } from './input-lines.ts';

it('yields the same lines however the input is chunked', () =>
  fc.assert(
    fc.property(fc.array(fc.string({ unit: fc.constantFrom('a', '\r', '\n') })), async (chunks) => {
      const expected = chunks.join('').split(/\r?\n/);
      if (expected.at(-1) === '') expected.pop();
      const found = await Readable.from(inputLines(Readable.from(chunks.map((chunk) => Buffer.from(chunk))))).toArray();
      expect(found.flat().map(String)).toEqual(expected);
    }),
  ));
