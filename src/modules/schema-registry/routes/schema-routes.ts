/** The routes that read schemas by their id or GUID, or list them. */
import type { SchemaJson } from '../../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { StoredSchema, SubjectVersion } from '../../../broker/cluster/schemas/schema-edit.ts';
import { onSubject } from '../../../broker/cluster/schemas/schema-rights.ts';
import type { SchemaState } from '../../../broker/cluster/schemas/schema-state.ts';
import { TOPIC } from '../../../broker/security/rights.ts';
import { SCHEMA_TYPES } from '../../../std/schema-source.ts';
import { sizeText } from '../../../std/size-text.ts';
import type { Registry } from '../registry.ts';
import type { Call } from './call.ts';
import { inFormat, mayRead, noSchema, schemaJson, versionJson } from './lookups.ts';
import { type Route, Verbatim } from './router.ts';
import { listSubjects } from './subject-routes.ts';

const LIST_BYTES_MAX = 16 * 2 ** 20;
/** About a millisecond of work. */
const BYTES_PER_TURN = 32 * 1024;

export function schemaRoutes(registry: Registry): Route[] {
  /** An id never changes its meaning, so only a miss needs the other brokers. */
  async function readSchema(call: Call): Promise<SchemaJson> {
    const { local } = registry;
    const known = named(call, local);
    const state =
      known !== undefined && mayRead(call, local, local.usesOf(known.id)) ? local : await registry.current();
    return inFormat(registry, call, state, schemaJson(readable(call, state)));
  }

  async function readUses(call: Call): Promise<SubjectVersion[]> {
    const state = await registry.current();
    return state
      .usesOf(readable(call, state).id)
      .filter(({ subject, isDeleted }) => (call.flag('deleted') || !isDeleted) && call.mayDescribe(subject))
      .sort((one, other) =>
        one.subject === other.subject ? one.version - other.version : one.subject < other.subject ? -1 : 1,
      );
  }

  async function listVersions(call: Call): Promise<Verbatim> {
    const state = await registry.current();
    const versions = listSubjects(call, state).flatMap((subject) => {
      const all = call.flag('deleted') ? state.subjects.get(subject)! : state.liveVersions(subject);
      return call.flag('latestOnly') ? all.slice(-1) : all;
    });
    const texts: string[] = [];
    let bytes = 0;
    let turnEnd = BYTES_PER_TURN;
    for (const version of call.page(versions)) {
      bytes += texts[texts.push(JSON.stringify(versionJson(state, version))) - 1]!.length;
      if (bytes > LIST_BYTES_MAX) {
        throw new RegistryError(
          REGISTRY_ERROR.tooLarge,
          `The list is larger than ${sizeText(LIST_BYTES_MAX)}. Read it in parts, with offset and limit`,
        );
      }
      if (bytes < turnEnd) continue;
      await new Promise<void>((resolve) => registry.core.environment.timers.soon(resolve));
      turnEnd = bytes + BYTES_PER_TURN;
    }
    return new Verbatim(`[${texts.join(',')}]`);
  }

  return [
    ['GET /schemas/ids/:id', readSchema],
    ['GET /schemas/guids/:guid', readSchema],
    ['GET /schemas/ids/:id/schema', async (call) => new Verbatim((await readSchema(call)).schema)],
    [
      'GET /schemas/ids/:id/subjects',
      async (call) => call.page([...new Set((await readUses(call)).map(({ subject }) => subject))]),
    ],
    [
      'GET /schemas/ids/:id/versions',
      async (call) => call.page(await readUses(call)).map(({ subject, version }) => ({ subject, version })),
    ],
    ['GET /schemas', listVersions],
    ['GET /schemas/types', () => SCHEMA_TYPES],
    ['GET /contexts', () => ['.']],
    ['GET /', () => ({})],
  ];
}

function named({ parts: { id = '', guid } }: Call, state: SchemaState): StoredSchema | undefined {
  return guid === undefined
    ? state.schemas.get(/^\d+$/.test(id) ? Number(id) : -1)
    : state.withGuid(guid.toLowerCase());
}

function readable(call: Call, state: SchemaState): StoredSchema {
  const schema = named(call, state);
  if (schema === undefined) throw noSchema(`Schema ${(call.parts.id ?? call.parts.guid)!.slice(0, 40)}`);
  const uses = state.usesOf(schema.id);
  // The audit log may name the subject, but the response must not.
  if (mayRead(call, state, uses) || call.caller.isAllowed(...onSubject(TOPIC.describe, uses[0]!.subject)))
    return schema;
  throw unreadable();
}

export function unreadable(): RegistryError {
  return new RegistryError(
    REGISTRY_ERROR.denied,
    'Authorization failed: the request needs DESCRIBE on a topic that uses this schema',
  );
}
