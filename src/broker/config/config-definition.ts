/**
 * Broker properties and topic configs are tables of these definitions, which drive parsing, validation, DescribeConfigs
 * and the documentation.
 *
 * Values are stored and sent as text, and parsed where they are used. `undefined` means unset with no default.
 */
import { Secret } from '../../std/secret.ts';
import { RefusedConfigError } from './refused-config-error.ts';

/** Codes of DescribeConfigs v3+. */
export const CONFIG_TYPE = { boolean: 1, string: 2, int: 3, long: 5, double: 6, list: 7, password: 9 } as const;
export type ConfigType = (typeof CONFIG_TYPE)[keyof typeof CONFIG_TYPE];

export interface ConfigDefinition<Value> {
  readonly type: ConfigType;
  /** Null if there is no default. An optional property that is unset then parses to undefined. */
  readonly defaultText: string | null;
  readonly required: boolean;
  /** Completes the sentence "Allowed: …". */
  readonly allowed: string;
  readonly documentation: string;
  /** The effective maximum. Larger values only cause a warning, because an earlier release accepted them. */
  readonly settableMax?: number | undefined;
  /** The value is never shown. */
  readonly isSecret?: true;
  /** A listener may have its own value (`listener-properties.ts`). */
  readonly perListener?: true;
  /** Throws {@link RefusedConfigError} saying what is wrong with the text. */
  parse(text: string): Value;
  /** The feature level needed to store this value. Older brokers would fail on it or ignore it. */
  levelOf?(value: Value): number | undefined;
  /** Whether a stored value may be replaced with this one. Without it, any may. */
  mayFollow?(earlier: string, later: string): boolean;
  /** Why this value does not have the effect that it has in Kafka; undefined if it does. */
  whyNoEffect?(value: Value): string | undefined;
}

const INT_MAX = 2 ** 31 - 1;
const LONG_MAX = 2n ** 63n - 1n;
const LONG_MIN = -(2n ** 63n);

interface NumberOptions<Default extends number | bigint | undefined> {
  readonly default?: Default;
  readonly required?: boolean;
  readonly min?: number;
  readonly max?: number;
  readonly settableMax?: number;
  readonly documentation: string;
}

/** Adds undefined to `Value` if the property is optional and has no default. */
type Optional<Value, Options> = Options extends { default: NonNullable<unknown> } | { required: true }
  ? Value
  : Value | undefined;

/** A 32-bit integer within [min, max]. */
export function int<const Options extends NumberOptions<number | undefined>>(
  options: Options,
): ConfigDefinition<Optional<number, Options>> {
  return integer(CONFIG_TYPE.int, BigInt(options.min ?? -INT_MAX - 1), BigInt(options.max ?? INT_MAX), options);
}

/** A 64-bit integer within [min, max]. Values are clamped to 2^53 - 1, which in practice means "no limit". */
export function long<const Options extends NumberOptions<number | bigint | undefined>>(
  options: Options,
): ConfigDefinition<Optional<number, Options>> {
  const min = options.min === undefined ? LONG_MIN : BigInt(options.min);
  const max = options.max === undefined ? LONG_MAX : BigInt(options.max);
  return integer(CONFIG_TYPE.long, min, max, options);
}

function integer<Options extends NumberOptions<number | bigint | undefined>>(
  type: ConfigType,
  min: bigint,
  max: bigint,
  options: Options,
): ConfigDefinition<Optional<number, Options>> {
  const allowed = `an integer from ${min} to ${options.settableMax ?? max}`;
  return {
    type,
    defaultText: options.default === undefined ? null : String(options.default),
    required: options.required ?? false,
    allowed,
    documentation: options.documentation,
    settableMax: options.settableMax,
    parse(text) {
      const trimmed = text.trim();
      if (!/^[+-]?\d{1,19}$/.test(trimmed)) throw new RefusedConfigError(`"${text}" is not an integer`);
      const value = BigInt(trimmed);
      if (value < min) throw new RefusedConfigError('It is too small');
      if (value > max) throw new RefusedConfigError('It is too large');
      const clamped = value > Number.MAX_SAFE_INTEGER ? Number.MAX_SAFE_INTEGER : Number(value);
      return clamped as Optional<number, Options>;
    },
  };
}

/** From 0 to 1. */
export function ratio(options: { default: number; documentation: string }): ConfigDefinition<number> {
  return {
    type: CONFIG_TYPE.double,
    defaultText: String(options.default),
    required: false,
    allowed: 'a number from 0 to 1',
    documentation: options.documentation,
    parse(text) {
      const value = text.trim() === '' ? Number.NaN : Number(text);
      if (value >= 0 && value <= 1) return value;
      throw new RefusedConfigError(`"${text}" is not a valid ratio`);
    },
  };
}

export function boolean(options: { default: boolean; documentation: string }): ConfigDefinition<boolean> {
  return {
    type: CONFIG_TYPE.boolean,
    defaultText: String(options.default),
    required: false,
    allowed: 'true or false',
    documentation: options.documentation,
    parse(text) {
      const lower = text.trim().toLowerCase();
      if (lower === 'true') return true;
      if (lower === 'false') return false;
      throw new RefusedConfigError('The value is not recognized');
    },
  };
}

export function oneOf<const Word extends string>(options: {
  words: readonly Word[];
  default: Word;
  documentation: string;
  type?: ConfigType;
  /** Ignores case. Do not add it to a stored config: older brokers would reject the value. */
  anyCase?: boolean;
}): ConfigDefinition<Word> {
  const allowed = options.words.join(' or ');
  return {
    type: options.type ?? CONFIG_TYPE.string,
    defaultText: options.default,
    required: false,
    allowed,
    documentation: options.documentation,
    parse(text) {
      const given = options.anyCase === true ? text.trim().toLowerCase() : text.trim();
      const word = options.words.find((candidate) => candidate === given);
      if (word !== undefined) return word;
      throw new RefusedConfigError('The value is not recognized');
    },
  };
}

interface TextOptions<Value> {
  readonly default?: string;
  readonly required?: boolean;
  readonly allowed: string;
  readonly documentation: string;
  readonly type?: ConfigType;
  parse(text: string): Value;
}

/** A value with its own syntax. `parse` throws {@link RefusedConfigError}. */
export function text<Value, const Options extends TextOptions<Value>>(
  options: Options & { parse(text: string): Value },
): ConfigDefinition<Optional<Value, Options>> {
  return {
    type: options.type ?? CONFIG_TYPE.string,
    defaultText: options.default ?? null,
    required: options.required ?? false,
    allowed: options.allowed,
    documentation: options.documentation,
    parse: (value) => options.parse(value) as Optional<Value, Options>,
  };
}

/** Errors from `parse` must not quote the value. */
export function secret(
  documentation: string,
  { allowed = 'text', parse = (value: string) => value.trim() } = {},
): ConfigDefinition<Secret | undefined> {
  return {
    type: CONFIG_TYPE.password,
    defaultText: null,
    required: false,
    allowed,
    documentation,
    isSecret: true,
    parse: (value) => new Secret(parse(value)),
  };
}

export type ParsedConfig<Table> = {
  readonly [Name in keyof Table]: Table[Name] extends ConfigDefinition<infer Value> ? Value : never;
};

/** Marks every property in `table` as overridable per listener. */
export function perListener<Table extends Readonly<Record<string, ConfigDefinition<unknown>>>>(table: Table): Table {
  const entries = Object.entries(table).map(([name, definition]) => [name, { ...definition, perListener: true }]);
  return Object.fromEntries(entries) as Table;
}
