/** A decoded key is a row of its own with one struct column, so that it evolves independently of the value. */
import type { StructShape } from '../../../../../schemas/row-shape.ts';
import type { TypedRow } from './schema-decoder.ts';

export const KEY_FIELDS = '_kafka_key_fields';

const shapes = new WeakMap<StructShape, StructShape>();

export function keyRow({ shape, fields, rest, schemaId }: TypedRow): TypedRow {
  if (!shapes.has(shape))
    shapes.set(shape, { kind: 'struct', fields: [{ name: KEY_FIELDS, keys: [KEY_FIELDS], shape }] });
  return { shape: shapes.get(shape)!, fields: [fields], rest, schemaId };
}

/** The JSON text for `_kafka_rest`. */
export function joinedRest(ofKey: string | undefined, ofValue: string | undefined): string | undefined {
  if (ofKey === undefined) return ofValue;
  const start = `{"${KEY_FIELDS}":${ofKey}`;
  if (ofValue === undefined) return `${start}}`;
  return ofValue.startsWith('{"') ? `${start},${ofValue.slice(1)}` : `${start},"value":${ofValue}}`;
}
