import { appendFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { followLines } from './follow-lines.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  return () => rmSync(directory, { recursive: true });
});

it('yields the last lines, then whole new ones, through truncation and rotation', async () => {
  const [path, long, ending] = [join(directory, 'log'), '€'.repeat(50_000), new AbortController()];
  writeFileSync(path, `old\n${long}\nlast\nha`);
  const lines = followLines(path, 2, ending.signal);
  const next = async () => (await lines.next()).value;
  expect([await next(), await next()]).toEqual([long, 'last']);
  appendFileSync(path, 'lf\n');
  expect(await next()).toBe('half');
  writeFileSync(path, 'cut\n');
  expect(await next()).toBe('cut');
  renameSync(path, `${path}.1`);
  writeFileSync(path, 'rotated\n');
  expect(await next()).toBe('rotated');
  const waiting = lines.next();
  ending.abort();
  expect((await waiting).done).toBe(true);
});
