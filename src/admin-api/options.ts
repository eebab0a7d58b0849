/** The options of commands. A broker checks their types before it runs a command. */
import { CommandRefusal } from './command-refusal.ts';

export interface Option<Value> {
  /** Completes the sentence "The option must be …". */
  readonly expected: string;
  accepts(value: unknown): value is Value;
}

export type OptionShape = Readonly<Record<string, Option<unknown>>>;

type ValueOf<Declared> = Declared extends Option<infer Value> ? Value : never;

export type OptionsOf<Shape extends OptionShape> = { readonly [Name in keyof Shape]?: ValueOf<Shape[Name]> } & {
  readonly [Name in keyof Shape as undefined extends ValueOf<Shape[Name]> ? never : Name]: ValueOf<Shape[Name]>;
};

export function option<Value>(expected: string, accepts: (value: unknown) => boolean): Option<Value> {
  return { expected, accepts: (value): value is Value => accepts(value) };
}

export const integer: Option<number> = option('an integer', Number.isSafeInteger);
export const text: Option<string> = option('a string', (value) => typeof value === 'string');
export const flag: Option<boolean | undefined> = optional(
  option('true or false', (value) => typeof value === 'boolean'),
);

export function optional<Value>({ expected, accepts }: Option<Value>): Option<Value | undefined> {
  return option(expected, (value) => value === undefined || accepts(value));
}

export function listOf<Value>({ expected, accepts }: Option<Value>): Option<readonly Value[]> {
  return option(`a list in which each item is ${expected}`, (value) => Array.isArray(value) && value.every(accepts));
}

/** Null counts as absent. Unknown options are dropped, because newer clients may send them. */
export function parseOptions<Shape extends OptionShape>(shape: Shape, json: string): OptionsOf<Shape> {
  const given = parseObject(json);
  const entries = Object.entries(shape).map(([name, { expected, accepts }]) => {
    if (given === undefined) throw new CommandRefusal(`The options must be a JSON object, such as {"${name}":…}`);
    const value = given[name] ?? undefined;
    if (!accepts(value)) throw new CommandRefusal(`The option "${name}" must be ${expected}`);
    return [name, value];
  });
  return Object.fromEntries(entries) as OptionsOf<Shape>;
}

function parseObject(json: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const parsed: unknown = JSON.parse(json);
    return parsed instanceof Object ? (parsed as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
