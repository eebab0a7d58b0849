/** Gives one topic's encoder the schemas that its records name. While the registry is down, the export waits. */
import pMap from 'p-map';
import {
  type RegistryClient,
  registryPath,
  type SchemaJson,
  type VersionJson,
} from '../../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { SchemaKey } from '../../../schemas/record-framing.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { EncodeResult, Encoder, EncodeTask, RecordSchema, SubjectSchemas, SubjectVersion } from './encoder.ts';
import { ExportError } from './export-error.ts';

/** All that are kept travel to the encoder's thread with each task. */
const SCHEMAS_KEPT_MAX = 100;
const CALLS_MAX = 8;

export function schemaFetchingEncoder(inner: Encoder, registry: RegistryClient | undefined): Encoder {
  const kept = new Map<SchemaKey, RecordSchema>();
  let keptSubject: { readonly state: string; readonly schemas: SubjectSchemas } | undefined;

  async function ask<Result>(question: (client: RegistryClient) => Promise<Result>): Promise<Result> {
    if (registry === undefined) {
      throw new ExportError(
        'unsupported',
        'iceberg.mode=schema needs schema.registry.listener or schema.registry.url on every broker',
      );
    }
    try {
      return await question(registry);
    } catch (error) {
      const type = error instanceof RegistryError && [401, 403].includes(error.status) ? 'denied' : 'unavailable';
      throw new ExportError(type, `The export is waiting for the schema registry: ${messageOf(error)}`, {
        cause: error,
      });
    }
  }

  async function withSource(client: RegistryClient, json: SchemaJson, id: number | undefined): Promise<RecordSchema> {
    try {
      return { id, source: await client.sourceOf(json) };
    } catch (error) {
      if (error instanceof RegistryError && error.code === REGISTRY_ERROR.invalidSchema)
        return { problem: error.message };
      throw error;
    }
  }

  const fetch = (key: SchemaKey): Promise<RecordSchema> =>
    ask(async (client) => {
      const json = await client.schemaNamed(key);
      return json
        ? withSource(client, json, typeof key === 'number' ? key : json.id)
        : { problem: 'The registry does not have it' };
    });

  const subjectOf = (subject: string, pinned: number | undefined): Promise<SubjectSchemas> =>
    ask(async (client) => {
      // A producer may still write a version that is soft-deleted.
      const get = (version: number | 'latest'): Promise<VersionJson> =>
        client.call('GET', registryPath`/subjects/${subject}/versions/${version}?deleted=${version !== 'latest'}`);
      const resolve = async (json: VersionJson): Promise<SubjectVersion> => ({
        version: json.version,
        schema: await withSource(client, json, json.id),
      });
      const chosen = await get(pinned ?? 'latest');
      // Protobuf and JSON identify their fields, so one version reads what the others wrote.
      if ((chosen.schemaType ?? 'AVRO') !== 'AVRO') return { versions: [await resolve(chosen)] };
      const numbers = await client.call<number[]>('GET', registryPath`/subjects/${subject}/versions?deleted=true`);
      const state = JSON.stringify([subject, pinned, chosen.id, numbers]);
      if (keptSubject?.state === state) return keptSubject.schemas;
      const all = await pMap(
        numbers.toSorted((one, other) => other - one),
        get,
        { concurrency: CALLS_MAX },
      );
      const versions = await pMap(pinned === undefined ? all : [chosen], resolve, { concurrency: CALLS_MAX });
      const schemas = { versions, avroIds: new Set(all.map(({ id }) => id)) };
      if (versions.every(({ schema }) => 'source' in schema)) keptSubject = { state, schemas };
      return schemas;
    });

  async function encode(task: EncodeTask): Promise<EncodeResult> {
    if (kept.size > SCHEMAS_KEPT_MAX) kept.clear();
    const subject =
      task.schemaSubject === undefined ? undefined : await subjectOf(task.schemaSubject, task.schemaVersion);
    // A schema that is missing now may be imported before the next task.
    const schemas = new Map(kept);
    for (;;) {
      const result = await inner.encode({ ...task, schemas, subject });
      if (result.kind !== 'missing') return result;
      const add = async (key: SchemaKey): Promise<void> => {
        const schema = await fetch(key);
        schemas.set(key, schema);
        if ('source' in schema) kept.set(key, schema);
      };
      await pMap(result.schemas, add, { concurrency: CALLS_MAX });
    }
  }

  return {
    encode: (task) => (task.mode === 'schema' ? encode(task) : inner.encode(task)),
    encodeRejects: (schema, rejects) => inner.encodeRejects(schema, rejects),
    merge: (schema, files) => inner.merge(schema, files),
    pick: (schema, file, picked) => inner.pick(schema, file, picked),
    close: () => inner.close(),
  };
}
