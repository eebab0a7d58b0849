/** TypeScript that was written for a release keeps compiling, whether it reads our types or builds them by hand. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { ROOT } from '../support/build.ts';
import { currentTypesFile, RELEASED_TYPES, TYPED_EXPORTS, usesOf } from './released-types.ts';

const OPTIONS = '--noEmit --strict --exactOptionalPropertyTypes --skipLibCheck --module node16 --types node'.split(' ');
const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const releases = readdirSync(RELEASED_TYPES);

/** CHANGELOG.md has the upgrade step for each. */
const ANNOUNCED_BREAKS: readonly RegExp[] = [];

const releasedTypes = (version: string, name: string): string =>
  readFileSync(join(RELEASED_TYPES, version, `${name}.d.cts`), 'utf8');

interface Change {
  readonly released: string;
  readonly now: string;
}

/** For each change, the uses that no longer compile, with their errors. */
function brokenUses(changes: readonly Change[]): string[][] {
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-types-'));
  try {
    symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'), 'junction');
    const programs = changes.map(({ released }) => usesOf(released));
    const files = changes.map(({ now }, at) => {
      mkdirSync(join(cwd, `${at}`));
      writeFileSync(join(cwd, `${at}/now.d.cts`), now);
      writeFileSync(join(cwd, `${at}/uses.cts`), programs[at]!);
      return `${at}/uses.cts`;
    });
    const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
    const { stdout, stderr, status } = spawnSync(process.execPath, [tsc, ...OPTIONS, ...files], {
      cwd,
      encoding: 'utf8',
    });
    const broken = changes.map((): string[] => []);
    for (const [, at, line, error] of stdout.matchAll(/^(\d+)\/uses\.cts\((\d+),\d+\): (.*(?:\n .*)*)/gm))
      broken[Number(at)]!.push(`${programs[Number(at)]!.split('\n')[Number(line) - 1]}\n${error}`);
    expect(status === 0, stdout + stderr).toBe(broken.flat().length === 0);
    return broken;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

test("every use of a release's types compiles with today's declarations", () => {
  const changes = releases.flatMap((version) =>
    TYPED_EXPORTS.map((name) => ({
      released: releasedTypes(version, name),
      now: readFileSync(currentTypesFile(name), 'utf8'),
    })),
  );
  expect(brokenUses(changes).flat()).toEqual(ANNOUNCED_BREAKS.map((each) => expect.stringMatching(each)));
});

test('the types of this version are recorded: `npm run interfaces` does that', () => {
  expect(releases).toContain(manifest.version);
});

test('every export of the package that has types is covered', () => {
  const typed = Object.keys(manifest.exports).filter((path) => manifest.exports[path]?.types !== undefined);
  // The preload exports nothing.
  expect(typed.filter((path) => path !== './kafkajs/register')).toEqual(TYPED_EXPORTS.map((name) => `./${name}`));
  expect(() => usesOf('export type A = 1;\nexport { B } from "b";')).toThrow('No use covers "export { B }');
});

describe('a change of the released types', () => {
  type Edit = readonly [what: string, name: string, from: string, to: string];
  const BREAKING: readonly Edit[] = [
    ['a required field of Job', 'queue', 'interface Job {', 'interface Job { extra: string;'],
    ['a required method of Worker', 'queue', 'pause(): void;', 'pause(): void; drain(): void;'],
    ['a required option', 'queue', 'concurrency?:', 'concurrency:'],
    ['a removed field', 'queue', 'readonly attempt: number;', ''],
    ['a field that may be missing', 'queue', 'readonly attempt:', 'readonly attempt?:'],
    ['a removed option', 'queue', 'orderByKey?:', 'byKey?:'],
    ['a removed option in a union', 'testing', 'replicas?:', 'copies?:'],
    ['a removed option of a method', 'testing', 'members?:', 'size?:'],
    ['a removed overload', 'queue', 'stop(options: StopOptions | undefined): Promise<void>;', ''],
    ['a removed type', 'queue', 'export type Handler', 'export {};\ntype Handler'],
    ['a class that is only a type', 'queue', 'declare class RejectJobError', 'interface RejectJobError'],
    ['a narrowed option', 'queue', 'string | false | undefined', 'string | undefined'],
    ['a narrowed parameter of a method', 'testing', 'advanceTime(by: Duration)', 'advanceTime(by: number)'],
    ['a narrowed parameter of a constructor', 'queue', 'constructor(message: string', "constructor(message: 'a'"],
    ['a narrowed parameter of a generic method', 'queue', 'get(id: string,', "get(id: 'a',"],
    ['a required parameter', 'kafkajs', '(options?:', '(options:'],
    ['another default of a type argument', 'testing', 'StoredRecord<V = string', 'StoredRecord<V = Buffer'],
  ];
  const HARMLESS: readonly Edit[] = [
    ['an optional field', 'queue', 'interface Job {', 'interface Job { extra?: string;'],
    ['an optional parameter', 'queue', 'pause(): void;', 'pause(reason?: string): void;'],
    [
      'a subtype',
      'queue',
      'export type Handler',
      'export interface Step extends Job { extra: string }\nexport type Handler',
    ],
  ];
  const broken = new Map<string, string[]>();
  beforeAll(() => {
    const edits = [...BREAKING, ...HARMLESS];
    const changes = edits.map(([, name, from, to]) => {
      const released = releasedTypes(manifest.version, name);
      expect(released).toContain(from);
      return { released, now: released.replace(from, to) };
    });
    for (const [at, uses] of brokenUses(changes).entries()) broken.set(edits[at]![0], uses);
  });

  test.each(BREAKING)('is caught: %s', (what) => expect(broken.get(what)).not.toEqual([]));
  test.each(HARMLESS)('is allowed: %s', (what) => expect(broken.get(what)).toEqual([]));
});
