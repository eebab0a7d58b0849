import type { SchemaJson } from '../../admin-api/registry-client.ts';
import { readTextFile } from '../../node/disk/read-text-file.ts';
import { SCHEMA_BYTES_MAX, type SchemaReference, type SchemaType } from '../../std/schema-source.ts';
import { sizeText } from '../../std/size-text.ts';

export interface SchemaFileOptions {
  readonly type?: SchemaType;
  readonly reference?: readonly SchemaReference[];
}

export function schemaFile(path: string, { type, reference: references }: SchemaFileOptions): SchemaJson {
  const schema = readTextFile(path).replace(/\r\n?/g, '\n');
  if (schema.trim() === '') throw new Error(`${path} is empty`);
  if (Buffer.byteLength(schema) > SCHEMA_BYTES_MAX)
    throw new Error(`${path} is larger than ${sizeText(SCHEMA_BYTES_MAX)}`);
  return { schema, schemaType: type ?? typeOf(path, schema), references };
}

/** Avro schemas are often in .json files. */
function typeOf(path: string, text: string): SchemaType {
  if (/\.avsc$/i.test(path)) return 'AVRO';
  if (/\.proto$/i.test(path) || !/^\s*["[{]/.test(text)) return 'PROTOBUF';
  return !/^\s*\{/.test(text) || /"type"\s*:\s*"(?:record|enum|fixed)"/.test(text) ? 'AVRO' : 'JSON';
}
