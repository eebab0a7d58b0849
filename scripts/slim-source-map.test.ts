import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapping } from 'node:module';
import { transform } from 'esbuild';
import { expect, test } from 'vitest';
import { slimSourceMap } from './slim-source-map.ts';

test('a slim map has every position of the full one, and no names', async () => {
  const source = readFileSync(new URL('../src/wal/wal.ts', import.meta.url), 'utf8');
  const { code, map } = await transform(source, { loader: 'ts', minify: true, sourcemap: true });
  const entriesOf = (json: string): Partial<SourceMapping & { name: string }>[] => {
    const parsed = new SourceMap(JSON.parse(json));
    return code
      .split('\n')
      .flatMap(({ length }, line) => Array.from({ length }, (_, at) => parsed.findEntry(line, at)));
  };
  const full = entriesOf(map);
  expect(full.some(({ name }) => name !== undefined)).toBe(true);
  expect(entriesOf(slimSourceMap(map))).toEqual(full.map(({ name: _, ...position }) => position));
  expect(JSON.parse(slimSourceMap(map)).mappings.length).toBeLessThan(JSON.parse(map).mappings.length);
});
