import { parseSchema } from '../../src/schemas/parse-schema.ts';
import type { SchemaType } from '../../src/std/schema-source.ts';

export const SIDES = { reader: 'the new schema', writer: 'version 1', isReaderNew: true };

export function schemaOf(type: SchemaType, schema: unknown, imports: Record<string, unknown> = {}) {
  const textOf = (each: unknown) => (typeof each === 'string' ? each : JSON.stringify(each));
  return parseSchema({
    type,
    text: textOf(schema),
    imports: Object.entries(imports).map(([name, each]) => ({ name, text: textOf(each) })),
  });
}

export function problemsOf(type: SchemaType, reader: unknown, writer: unknown) {
  return schemaOf(type, reader).canRead(schemaOf(type, writer), SIDES).problems;
}

export function avroRecord(name: string, fields: Record<string, unknown>, more: object = {}) {
  return { type: 'record', name, ...more, fields: Object.entries(fields).map(([name, type]) => ({ name, type })) };
}
