/** Reads the JSON bodies of requests. Unknown fields are ignored, and null counts as absent. */

import { REFERENCES_MAX } from '../../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import { unsupportedSettings } from '../../../admin-api/unsupported-settings.ts';
import type { RegistrySettings, SubjectVersion } from '../../../broker/cluster/schemas/schema-edit.ts';
import { STRING_BYTES_MAX } from '../../../kafka-protocol/byte-reader.ts';
import { messageOf } from '../../../std/message-of.ts';
import {
  COMPATIBILITY_LEVELS,
  REGISTRY_MODES,
  SCHEMA_BYTES_MAX,
  SCHEMA_ID_MAX,
  SCHEMA_TYPES,
  type SchemaReference,
  type SchemaType,
} from '../../../std/schema-source.ts';
import { sizeText } from '../../../std/size-text.ts';
import { subjectName } from '../subject-name.ts';

const IMPORTED_MAX = 1_000;
const GUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

type Fields = Readonly<Record<string, unknown>>;

export interface SchemaBody {
  readonly type: SchemaType;
  readonly text: string;
  readonly references: readonly SchemaReference[];
  /** JSON text with sorted keys, or empty. */
  readonly metadata: string;
  readonly ruleSet: string;
  readonly id: number | undefined;
  readonly version: number | undefined;
}

export interface ImportBody {
  readonly versions: readonly (SubjectVersion & { readonly schema: SchemaBody; readonly guid: string | undefined })[];
  readonly settings: readonly (readonly [subject: string, RegistrySettings])[];
  readonly nextId: number;
}

export function readSchemaBody(bytes: Uint8Array): SchemaBody {
  return schemaOf(objectOf(bytes));
}

export function readSettingsBody(bytes: Uint8Array): RegistrySettings {
  return settingsOf(objectOf(bytes));
}

export function readImportBody(bytes: Uint8Array): ImportBody {
  const body = objectOf(bytes);
  const versions = listOf(body.versions, 'versions', IMPORTED_MAX).map((fields) => {
    const schema = schemaOf(fields);
    const subject = subjectName(fields.subject);
    const { version } = schema;
    // Some registries have given out the id 0.
    const id = fields.id === 0 ? 0 : schema.id;
    if (id === undefined || version === undefined)
      throw invalid(`A version of subject ${subject} lacks its "id" or "version"`);
    const guid = typeof fields.guid === 'string' && GUID.test(fields.guid) ? fields.guid : undefined;
    return { subject, version, id, isDeleted: fields.deleted === true, schema, guid };
  });
  const settings = listOf(body.settings, 'settings', IMPORTED_MAX).map(
    (fields) => [fields.subject === '' ? '' : subjectName(fields.subject), settingsOf(fields)] as const,
  );
  return { versions, settings, nextId: positive(body.nextId, 'nextId') ?? 0 };
}

function schemaOf(fields: Fields): SchemaBody {
  const { schema: text } = fields;
  if (typeof text !== 'string' || text.trim() === '')
    throw invalid('The field "schema" must have the text of the schema, as a string');
  if (Buffer.byteLength(text) > SCHEMA_BYTES_MAX) throw tooLarge('The schema', SCHEMA_BYTES_MAX);
  const references = listOf(fields.references, 'references', REFERENCES_MAX).map(({ name, subject, version }) => {
    if (typeof name !== 'string' || name.length > 1_024 || !(version === -1 || isPositive(version))) {
      throw invalid('Each reference needs a "name", a "subject" and a "version", which can be -1 for the latest');
    }
    return { name, subject: subjectName(subject), version };
  });
  return {
    type: oneOf(fields.schemaType, SCHEMA_TYPES, 'schemaType', REGISTRY_ERROR.invalidSchema) ?? 'AVRO',
    text,
    references,
    metadata: partOf(fields, 'metadata'),
    ruleSet: partOf(fields, 'ruleSet'),
    id: positive(fields.id, 'id'),
    version: positive(fields.version, 'version'),
  };
}

function settingsOf(fields: Fields): RegistrySettings {
  const unsupported = unsupportedSettings(fields);
  if (unsupported.length > 0) {
    throw new RegistryError(
      REGISTRY_ERROR.invalidLevel,
      `This registry does not support "${unsupported.join('" or "')}" in a config. Register rules and metadata with each schema`,
    );
  }
  const compatibility = oneOf(fields.compatibility, COMPATIBILITY_LEVELS, 'compatibility', REGISTRY_ERROR.invalidLevel);
  const mode = oneOf(fields.mode, REGISTRY_MODES, 'mode', REGISTRY_ERROR.invalidMode);
  const normalize = fields.normalize ?? undefined;
  if (normalize !== undefined && typeof normalize !== 'boolean')
    throw invalid('The field "normalize" must be true or false');
  return {
    ...(compatibility && { compatibility }),
    ...(normalize !== undefined && { normalize }),
    ...(mode && { mode }),
  };
}

function objectOf(bytes: Uint8Array): Fields {
  let body: unknown;
  try {
    body = JSON.parse(new TextDecoder().decode(bytes));
  } catch (error) {
    throw new RegistryError(REGISTRY_ERROR.badRequest, `The body of the request is not JSON: ${messageOf(error)}`);
  }
  if (isFields(body)) return body;
  throw new RegistryError(REGISTRY_ERROR.badRequest, 'The body of the request must be a JSON object');
}

function listOf(value: unknown, name: string, lengthMax: number): readonly Fields[] {
  const list = value ?? [];
  if (Array.isArray(list) && list.length <= lengthMax && list.every(isFields)) return list;
  throw invalid(`The field "${name}" must be a list of at most ${lengthMax} objects`);
}

function partOf(fields: Fields, name: string): string {
  const write = (value: unknown, depth: number): string => {
    if (depth > 20) throw invalid(`The field "${name}" is nested too deeply`);
    if (Array.isArray(value)) return `[${value.map((item) => write(item, depth + 1))}]`;
    if (!isFields(value)) return JSON.stringify(value);
    const keys = Object.keys(value).filter((key) => value[key] !== null);
    return `{${keys.sort().map((key) => `${JSON.stringify(key)}:${write(value[key], depth + 1)}`)}}`;
  };
  if ((fields[name] ?? null) === null) return '';
  if (!isFields(fields[name])) throw invalid(`The field "${name}" must be an object`);
  const text = write(fields[name], 0);
  if (Buffer.byteLength(text) > STRING_BYTES_MAX) throw tooLarge(`The field "${name}"`, STRING_BYTES_MAX);
  return text;
}

function oneOf<Word extends string>(
  value: unknown,
  words: readonly Word[],
  name: string,
  code: number,
): Word | undefined {
  if ((value ?? '') === '' && (code === REGISTRY_ERROR.invalidSchema || value !== '')) return undefined;
  const word = words.find((each) => typeof value === 'string' && each === value.toUpperCase());
  if (word !== undefined) return word;
  const what = name === 'compatibility' ? 'compatibility level' : name;
  throw new RegistryError(code, `Invalid ${what}. The field "${name}" must be one of ${words.join(', ')}`);
}

/** Clients send 0 or -1 for a number that the registry should choose. */
function positive(value: unknown, name: string): number | undefined {
  if (isPositive(value)) return value;
  if ([undefined, null, 0, -1].includes(value as number)) return undefined;
  throw invalid(`The field "${name}" must be an integer from 1 to ${SCHEMA_ID_MAX}`);
}

function isPositive(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) > 0 && (value as number) <= SCHEMA_ID_MAX;
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function invalid(message: string): RegistryError {
  return new RegistryError(REGISTRY_ERROR.invalidSchema, message);
}

export function tooLarge(what: string, bytesMax: number): RegistryError {
  return new RegistryError(REGISTRY_ERROR.tooLarge, `${what} is larger than ${sizeText(bytesMax)}`);
}
