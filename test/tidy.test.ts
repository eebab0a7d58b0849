/** Keeps the source from collecting what nothing needs. */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { FLOOR_LEVEL, LEVEL } from '../src/std/feature-level.ts';
import { ROOT } from './support/build.ts';
import { importsOf, isTest, sourcesIn } from './support/source-tree.ts';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const product = sourcesIn('src').filter((file) => !isTest(file));

test('each file of the product is imported by the product, or is where a bundle starts', () => {
  const imported = new Set(product.flatMap(importsOf));
  const build = read('scripts/bundle.ts');
  const unused = product.map(({ path }) => path).filter((path) => !imported.has(path) && !build.includes(`'${path}'`));
  // A page starts the first, and tests inject the second.
  expect(unused.sort()).toEqual(['src/console/web/main.tsx', 'src/std/seeded-random.ts']);
});

test('each script and each helper of the tests is imported, or something names it as a program', () => {
  const tools = [...sourcesIn('scripts'), ...sourcesIn('test')];
  const all = [...tools, ...sourcesIn('src'), ...sourcesIn('docs', /\.md$/), ...sourcesIn('test', /\.sh$/)];
  const imported = new Set(all.flatMap(importsOf));
  const commands = ['package.json', 'vitest.config.ts', 'CONTRIBUTING.md'].map(read).join();
  const isNamed = (path: string) =>
    commands.includes(path) || all.some((other) => other.path !== path && other.text.includes(basename(path)));
  const unused = tools.filter((file) => !isTest(file) && !imported.has(file.path) && !isNamed(file.path));
  expect(unused.map(({ path }) => path)).toEqual([]);
});

/** The formats of stored data have a history, and so does the changelog. */
const mayLookBack = (path: string) => /\/migrations\/|-format\.md$/.test(path);
const manual = [
  ...sourcesIn('docs', /\.md$/),
  ...['README.md', 'CONTRIBUTING.md'].map((path) => ({ path, text: read(path) })),
];

function linesWith(pattern: RegExp, isOld: (found: string) => boolean): string[] {
  return [...product, ...manual]
    .filter(({ path }) => !mayLookBack(path))
    .flatMap(({ path, text }) =>
      [...text.matchAll(pattern)].filter(([, found]) => isOld(found!)).map(([all]) => `${path}: ${all}`),
    );
}

test('only the migrations and the pages on formats name a feature level below the floor', () => {
  const level = /(?:feature[ -]?level(?:\]\(\S+\))?|\b(?:below|from|at) level)\s*(?:[<>=:]+\s*)?(\d+)\b/gi;
  expect(linesWith(level, (found) => Number(found) < FLOOR_LEVEL)).toEqual([]);
  expect(Math.min(...Object.values(LEVEL))).toBeGreaterThan(FLOOR_LEVEL);
});

test('only the changelog and the pages on formats name a release before the one that upgrades start from', () => {
  // The first section is this version, whether it is released or not.
  const releases = [...read('CHANGELOG.md').matchAll(/^## (\S+)$/gm)].map(([, version]) => version).slice(1);
  expect(linesWith(/(?<![\w.@])(0\.\d+\.\d+)(?!\.?\d)/g, (found) => releases.indexOf(found) > 0)).toEqual([]);
});

test('modules import only the listed files of the broker, and the list has no others', () => {
  // The list may only shrink. What else a module needs goes through src/broker/module.ts.
  const imported = product.filter(({ path }) => path.startsWith('src/modules/')).flatMap(importsOf);
  const ofBroker = [...new Set(imported)].filter((path) => path.startsWith('src/broker/')).sort();
  expect(ofBroker).toEqual(JSON.parse(read('test/module-imports.json')));
});
