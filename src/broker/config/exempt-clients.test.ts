import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isExemptClient } from './exempt-clients.ts';
import { EXEMPT_CLIENT_IDS } from './gateway-properties.ts';

const inFile = (...patterns: string[]) => ({ [EXEMPT_CLIENT_IDS]: patterns });

test('a star stands for any characters, and nothing else is special', async () => {
  const text = (unit: string) => fc.string({ unit: fc.constantFrom(...unit), maxLength: 6 });
  await fc.assert(
    fc.property(text('ab.*'), text('ab.'), (pattern, clientId) => {
      const expected = new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('*', '.*')}$`).test(clientId);
      expect(isExemptClient(clientId, undefined, inFile(pattern))).toBe(expected);
    }),
    { numRuns: 2_000 },
  );
});

test('a dynamic value overrides the file, even if it is empty', () => {
  const atRunTime = (value: string) => new Map([[EXEMPT_CLIENT_IDS, value]]);
  expect(isExemptClient('ui', atRunTime('tools-*, ui'), inFile())).toBe(true);
  expect(isExemptClient('', atRunTime(''), inFile('*'))).toBe(false);
});
