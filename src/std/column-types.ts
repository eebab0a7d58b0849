/** The column types that the export writes. Topic configs, Iceberg schemas and Parquet files share their names. */

const SIMPLE_TYPES = [
  'boolean',
  'int',
  'long',
  'float',
  'double',
  'date',
  'timestamp',
  'timestamptz',
  'string',
  'binary',
] as const;

export type ValueType = (typeof SIMPLE_TYPES)[number] | `decimal(${number},${number})`;

/** A decimal is an integer, the unscaled value, divided by 10^scale. */
export interface Decimal {
  readonly precision: number;
  readonly scale: number;
}

export const PRECISION_MAX = 38;

/** Undefined for any other type. Iceberg's Java library writes a space after the comma. */
export function decimalOf(type: unknown): Decimal | undefined {
  const match = typeof type === 'string' ? /^decimal\(\s*(\d+)\s*,\s*(\d+)\s*\)$/.exec(type) : null;
  if (match === null) return undefined;
  const precision = Number(match[1]);
  const scale = Number(match[2]);
  return precision >= 1 && precision <= PRECISION_MAX && scale <= precision ? { precision, scale } : undefined;
}

/** Whether a column of type `from` can become one of type `to` without rewriting its files. */
export function isWidening(from: unknown, to: unknown): boolean {
  if ((from === 'int' && to === 'long') || (from === 'float' && to === 'double')) return true;
  const narrow = decimalOf(from);
  const wide = decimalOf(to);
  return narrow !== undefined && narrow.scale === wide?.scale && narrow.precision < wide.precision;
}

/** The type in its one spelling, or undefined if the export cannot write it. */
export function valueTypeOf(type: unknown): ValueType | undefined {
  const decimal = decimalOf(type);
  return decimal === undefined
    ? SIMPLE_TYPES.find((each) => each === type)
    : `decimal(${decimal.precision},${decimal.scale})`;
}
