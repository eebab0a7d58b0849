/** The declarations of each release, and a program that uses all that they export. */
import { copyFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/build.ts';

export const TYPED_EXPORTS = ['kafkajs', 'queue', 'testing'] as const;
/** It has a folder for each version. */
export const RELEASED_TYPES = join(ROOT, 'test/interfaces/released-types');

export function currentTypesFile(name: string): string {
  return join(ROOT, 'src', name, `${name}.d.cts`);
}

/** Records today's declarations, unless their version has some. Returns the version if it did. */
export function recordTypes(): string | undefined {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string };
  const folder = join(RELEASED_TYPES, version);
  if (existsSync(folder)) return undefined;
  mkdirSync(folder);
  for (const name of TYPED_EXPORTS) copyFileSync(currentTypesFile(name), join(folder, `${name}.d.cts`));
  return version;
}

const DECLARATION = /^export (?:declare )?(interface|type|class|function) (\w+)(<[^>]*>)?/;
const METHOD = /^ {2}(\w+)([<(].*?);$/gms;

/**
 * `Lost` gives the members of Old that New lacks, also in nested objects and in parameters. A type that has lost an
 * optional member is still assignable, but an object literal with that member no longer compiles.
 */
const HELPERS = `
import * as now from './now.cjs';
type Callable = (...args: never) => unknown;
type ParametersOf<T> = T extends (...args: infer P) => unknown ? P[number] : never;
type KeysOf<T> = T extends object ? keyof T : never;
type MemberOf<T, K> = T extends unknown ? (K extends keyof T ? T[K] : never) : never;
type Lost<Old, New, Depth extends 0[] = []> =
  Depth['length'] extends 3 ? never
  : Old extends Callable ? Lost<ParametersOf<Old>, ParametersOf<New>, [...Depth, 0]>
  : Old extends object ? {
      [K in keyof Old & string]: K extends KeysOf<New> ? Lost<Old[K], MemberOf<New, K>, [...Depth, 0]> : K;
    }[keyof Old & string]
  : never;
declare function any<T>(): T;`;

/**
 * A program that compiles only if the declarations in `./now.d.cts` serve every use of the `released` ones. It holds the
 * released declarations, and each use on a line of its own. Throws for an export that it cannot cover.
 */
export function usesOf(released: string): string {
  const exported = released.split(/^(?=export\b)/m).slice(1);
  return [released, HELPERS, ...exported.flatMap(usesOfExport)].join('\n');
}

function usesOfExport(declaration: string): string[] {
  const [, kind, name, parameters] = DECLARATION.exec(declaration) ?? [];
  if (name === undefined) throw new Error(`No use covers "${declaration.split('\n', 1)[0]}"`);
  if (kind === 'function') {
    return [
      `now.${name} satisfies typeof ${name};`,
      `now.${name}(...any<Parameters<typeof ${name}>>());`,
      `any<Lost<typeof ${name}, typeof now.${name}>>() satisfies never;`,
    ];
  }
  return [
    ...(kind === 'class' ? [`now.${name} satisfies typeof ${name};`] : []),
    ...instancesOf(name, parameters).flatMap(({ type, values }) => [
      `any<now.${type}>() satisfies ${type}; // A user reads it.`,
      `any<${type}>() satisfies now.${type}; // A user builds it by hand.`,
      `any<Lost<${type}, now.${type}>>() satisfies never;`,
      ...(kind === 'type'
        ? []
        : callsOf(
            type,
            declaration.replaceAll(/\w+/g, (word) => values.get(word) ?? word),
          )),
    ]),
  ];
}

interface Instance {
  readonly type: string;
  /** What each type parameter stands for. */
  readonly values: ReadonlyMap<string, string>;
}

/** A generic type is used with all its arguments, and with only the required ones. */
function instancesOf(name: string, parameters: string | undefined): Instance[] {
  if (parameters === undefined) return [{ type: name, values: new Map() }];
  const all = parameters
    .slice(1, -1)
    .split(',')
    .map((each) => ({ parameter: /\w+/.exec(each)![0], fallback: each.split('=')[1] }));
  return [all, all.filter(({ fallback }) => fallback === undefined)].map((given) => {
    const types = given.map((_, at) => `'argument ${at}'`);
    return {
      type: types.length === 0 ? name : `${name}<${types.join(', ')}>`,
      values: new Map(all.map(({ parameter, fallback }, at) => [parameter, types[at] ?? fallback!])),
    };
  });
}

/**
 * TypeScript overlooks a narrowed parameter when it compares methods, but not when it compares call signatures. Only a
 * call shows that a parameter was removed.
 */
function callsOf(type: string, declaration: string): string[] {
  return [...declaration.matchAll(METHOD)].flatMap(([, method, lines]) => {
    const signature = lines!.replaceAll(/\n\s*/g, ' ');
    // `Parameters` cannot infer a readonly rest parameter.
    const mutable = signature.replace(/(?<=\.\.\.\w+: )readonly /, '');
    const call = `(...any<Parameters<{ ${mutable}${method === 'constructor' ? ': void' : ''} }>>());`;
    return method === 'constructor'
      ? [`now.${type} satisfies { new ${signature}: ${type} };`, `new now.${type}${call}`]
      : [`any<now.${type}>().${method} satisfies { ${signature} };`, `any<now.${type}>().${method}${call}`];
  });
}
