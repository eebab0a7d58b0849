/** Finds things in the registry's state, with the errors and the JSON of the API. */
import { inflateRawSync } from 'node:zlib';
import type { SchemaJson, VersionJson } from '../../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { StoredSchema, SubjectVersion } from '../../../broker/cluster/schemas/schema-edit.ts';
import type { SchemaState } from '../../../broker/cluster/schemas/schema-state.ts';
import type { Registry } from '../registry.ts';
import { sourceOf, storedIn } from '../sources.ts';
import type { Call } from './call.ts';

const FORMATS = { PROTOBUF: 'serialized', AVRO: 'resolved', JSON: undefined };

/** Never empty. */
export function versionsOf(state: SchemaState, subject: string, includesDeleted: boolean): readonly SubjectVersion[] {
  const versions = includesDeleted ? (state.subjects.get(subject) ?? []) : state.liveVersions(subject);
  if (versions.length > 0) return versions;
  throw new RegistryError(REGISTRY_ERROR.noSubject, `Subject '${subject}' not found.`);
}

export function versionIn(versions: readonly SubjectVersion[], wanted: number | 'latest'): SubjectVersion {
  const found = versions.findLast(({ version }) => wanted === 'latest' || version === wanted);
  if (found !== undefined) return found;
  throw new RegistryError(REGISTRY_ERROR.noVersion, `Version ${wanted} not found.`);
}

export function noSchema(what = 'Schema'): RegistryError {
  return new RegistryError(REGISTRY_ERROR.noSchema, `${what} not found`);
}

/** A client may read the schemas of the subjects that it can describe, and all that these refer to. */
export function mayRead(call: Call, state: SchemaState, versions: readonly SubjectVersion[]): boolean {
  const reached = new Set(versions);
  for (const version of reached) {
    if (call.mayDescribe(version.subject)) return true;
    for (const { id } of state.referringTo(version)) for (const use of state.usesOf(id)) reached.add(use);
  }
  return false;
}

export function schemaJson({ id, guid, type, text, references, metadata, ruleSet }: StoredSchema): SchemaJson {
  return {
    id,
    guid,
    schemaType: type,
    references: references.length === 0 ? undefined : references,
    metadata: metadata === '' ? undefined : JSON.parse(metadata),
    ruleSet: ruleSet === '' ? undefined : JSON.parse(ruleSet),
    schema: inflateRawSync(text).toString(),
  };
}

export function versionJson(state: SchemaState, { subject, version, id, isDeleted }: SubjectVersion): VersionJson {
  return { subject, version, ...schemaJson(state.schemas.get(id)!), id, deleted: isDeleted || undefined };
}

/** Applies the parameter `format`. */
export async function inFormat<Json extends SchemaJson>(
  registry: Registry,
  call: Call,
  state: SchemaState,
  json: Json,
): Promise<Json> {
  const format = call.query.get('format')?.toLowerCase();
  const schema = state.schemas.get(json.id!)!;
  if (format === undefined || format !== FORMATS[schema.type]) return json;
  return {
    ...json,
    schema: await registry.thread.call('format', { source: sourceOf(schema, storedIn(state)), format }),
  };
}
