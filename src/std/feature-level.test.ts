import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FLOOR_LEVEL, LEVEL } from './feature-level.ts';

test('the manual describes every feature level', () => {
  const page = readFileSync(new URL('../../docs/upgrades.md', import.meta.url), 'utf8');
  const described = [...page.matchAll(/^\| (\d+) \|/gm)].map(([, level]) => Number(level));
  expect(described).toEqual([...new Set([FLOOR_LEVEL, ...Object.values(LEVEL)])]);
});
