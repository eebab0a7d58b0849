/** The times and decimals that Kafka Connect and Debezium mark with a name, whichever converter wrote them. */
import { fromBigEndian } from '../../std/big-endian.ts';
import type { ValueType } from '../../std/column-types.ts';
import { parseDate, parseTime } from '../../std/parse-time.ts';
import { decimalText } from '../avro/avro-to-json.ts';
import { type Conversion, type Datum, type Misfits, scaledLong, valueConversion } from '../row-shape.ts';

export const VARIABLE_SCALE_DECIMAL = 'io.debezium.data.VariableScaleDecimal';

type Count = number | bigint;

interface TimeType<Value> {
  readonly type: ValueType;
  /** Undefined if the column cannot hold the value. */
  convert(value: Value): Datum | undefined;
  isRounded?(value: Value): boolean;
}

/** Iceberg has no infinity. These values sort like it in every engine, and DuckDB shows them as it. */
const INFINITE_MICROS = 2n ** 63n - 1n;
const INFINITE_DAYS = 2 ** 31 - 1;
/** PostgreSQL's driver writes infinity as a count of at least this size, in any unit. */
const INFINITE_COUNT_MIN = 9_223_372_036_825_200_000n;
/** Debezium's dates for infinity: +5877611-06-21, or -5877611-06-21 in older releases, and -5877611-06-22. */
const INFINITE_DATES = new Map([
  [2_146_033_979, INFINITE_DAYS],
  [-2_147_472_692, INFINITE_DAYS],
  [-2_147_472_691, -INFINITE_DAYS],
]);
const INFINITE_TEXTS = new Map([
  ['infinity', INFINITE_MICROS],
  ['-infinity', -INFINITE_MICROS],
]);
/** A scale beyond this is written as an exponent, because a record could ask for billions of zeros. */
const ZEROS_MAX = 1_000;

const DAYS: TimeType<number> = {
  type: 'date',
  convert: (days) => INFINITE_DATES.get(days) ?? (days === (days | 0) ? days : undefined),
};
const MILLIS_OF_DAY: TimeType<number> = { type: 'long', convert: (millis) => scaledLong(millis, 1000) };

/** By the type that is written, and its name. The other names need no conversion, or have no type in a table. */
const TIMES: Readonly<Record<string, TimeType<Count | string>>> = {
  'int org.apache.kafka.connect.data.Date': DAYS,
  'int org.apache.kafka.connect.data.Time': MILLIS_OF_DAY,
  'long org.apache.kafka.connect.data.Timestamp': counted('timestamptz', 1000),
  'int io.debezium.time.Date': DAYS,
  'int io.debezium.time.Time': MILLIS_OF_DAY,
  'long io.debezium.time.Timestamp': counted('timestamp', 1000),
  'long io.debezium.time.MicroTimestamp': counted('timestamp', 1),
  'long io.debezium.time.NanoTimestamp': {
    type: 'timestamp',
    convert: (nanos: Count) => infinityOf(nanos) ?? BigInt(nanos) / 1000n - (BigInt(nanos) % 1000n < 0n ? 1n : 0n),
    isRounded: (nanos: Count) => BigInt(nanos) % 1000n !== 0n,
  },
  'string io.debezium.time.ZonedTimestamp': written('timestamptz'),
  'string io.debezium.time.IsoTimestamp': written('timestamp'),
  'string io.debezium.time.IsoDate': { type: 'date', convert: (text: string) => parseDate(text.replace(/Z$/, '')) },
  'string io.debezium.time.IsoTime': {
    type: 'long',
    convert: (text: string) => parseTime(`1970-01-01T${text}`, 'timestamp'),
    isRounded: hasNanos,
  },
};

/** Undefined unless `name` makes a time of this type. A value that is rounded or does not fit goes to `misfits`. */
export function timeConversion(
  type: string,
  name: unknown,
  path: string,
  misfits: Misfits,
): Conversion<Count | string> | undefined {
  const time = typeof name === 'string' ? TIMES[`${type} ${name}`] : undefined;
  if (time === undefined) return undefined;
  return valueConversion(time.type, (value) => {
    const datum = time.convert(value);
    if (datum === undefined || time.isRounded?.(value))
      misfits.add(path, typeof value === 'string' ? JSON.stringify(value) : `${value}`);
    return datum ?? null;
  });
}

/** The exact number, as JSON writes it. The scale may be negative. */
export function scaledText(bytes: Uint8Array, scale: number): string {
  const unscaled = fromBigEndian(bytes);
  if (Math.abs(scale) > ZEROS_MAX) return `${unscaled}e${-scale}`;
  return scale < 0 ? `${unscaled * 10n ** BigInt(-scale)}` : decimalText(unscaled, scale);
}

function counted(type: ValueType, factor: number): TimeType<Count> {
  return { type, convert: (count) => infinityOf(count) ?? scaledLong(count, factor) };
}

function written(type: ValueType): TimeType<string> {
  return { type, convert: (text) => parseTime(text, type) ?? INFINITE_TEXTS.get(text), isRounded: hasNanos };
}

function infinityOf(count: Count): bigint | undefined {
  if (typeof count === 'number') return undefined;
  return count >= INFINITE_COUNT_MIN ? INFINITE_MICROS : count <= -INFINITE_COUNT_MIN ? -INFINITE_MICROS : undefined;
}

function hasNanos(text: string): boolean {
  return /\.\d{6}0*[1-9]/.test(text);
}
