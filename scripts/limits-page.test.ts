import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LIMITS, LIMITS_PAGE, limitsPage } from './limits-page.ts';

test('docs/limits.md is up to date (`npm run generate`)', () => {
  expect(readFileSync(LIMITS_PAGE, 'utf8')).toBe(limitsPage());
});

test('each limit has a name of its own, and a finding that docs/doctor.md lists', () => {
  expect(new Set(LIMITS.map(({ name }) => name)).size).toBe(LIMITS.length);
  const page = readFileSync(new URL('../docs/doctor.md', import.meta.url), 'utf8');
  expect(LIMITS.map(({ code }) => code).filter((code) => !page.includes(`\`${code}\``))).toEqual([]);
});
