/** The tables and request handling of an Iceberg REST catalog, without a transport. */
import type { NewTable } from '../../src/iceberg/catalog.ts';
import { parseJson, stringifyJson } from '../../src/iceberg/exact-json.ts';
import { newTableMetadata } from '../../src/iceberg/new-table-metadata.ts';
import { applyUpdates, isMet, type TableChange } from '../../src/iceberg/table-change.ts';
import type { TableMetadata } from '../../src/iceberg/table-metadata.ts';
import { crc32c } from '../../src/std/crc32c.ts';
import type { CatalogHabits } from './catalog-habits.ts';

export interface CatalogRequest {
  readonly method: string;
  readonly url: string;
  readonly body: string;
}

export interface CatalogReply {
  readonly status: number;
  readonly body?: unknown;
}

export interface RestCatalogTablesOptions {
  /** The parent folder of the tables. */
  readonly location: string;
  readonly nowMs: () => number;
  readonly newUuid: () => string;
}

export class RestCatalogTables {
  /** By namespace and name, as they are in paths. */
  readonly tables = new Map<string, TableMetadata>();
  readonly namespaces = new Set<string>();
  /** The properties of every namespace. */
  namespaceProperties: Readonly<Record<string, string>> = {};
  habits: CatalogHabits = {};
  /** Extra fields for every table response. */
  extras: Readonly<Record<string, unknown>> = {};
  readonly #options: RestCatalogTablesOptions;

  constructor(options: RestCatalogTablesOptions) {
    this.#options = options;
  }

  /** Reads are served from `seen`, which may be stale. */
  answer({ method, url, body }: CatalogRequest, seen: ReadonlyMap<string, TableMetadata> = this.tables): CatalogReply {
    const path = url.replace(/\?.*/, '').replace(/^.*?\/v1\//, '');
    const { prefix = 'the%20lake', scope, missingNamespaceStatus = 404 } = this.habits;
    if (path === 'config') return { status: 200, body: { defaults: { prefix: 'no' }, overrides: { prefix } } };
    if (path === 'oauth/tokens') {
      const isValid = scope === undefined || new URLSearchParams(body).get('scope') === scope;
      if (isValid) return { status: 200, body: { access_token: 'the-token' } };
      return { status: 400, body: { error: 'invalid_scope', error_description: 'The scope is invalid' } };
    }
    if (!path.startsWith(`${prefix}/`)) return { status: 404 };
    const [, namespace, tables, name] = path.slice(prefix.length + 1).split('/');
    if (namespace === undefined) {
      this.namespaces.add((parseJson(body) as { namespace: string[] }).namespace.join('%1F'));
      return { status: 200 };
    }
    if (!this.namespaces.has(namespace))
      return refusal(method === 'GET' ? 404 : missingNamespaceStatus, 'NoSuchNamespaceException');
    if (tables === undefined) return { status: 200, body: { properties: this.namespaceProperties } };
    if (name === undefined) return this.#create(namespace, parseJson(body) as CreateRequest);
    const [table, commitId] = this.habits.overwritesFirstSnapshot ? name.split('%23') : [name];
    const key = `${namespace}/${table}`;
    const isRead = method === 'GET';
    const metadata = isRead ? seen.get(key) : this.tables.get(key);
    if (metadata === undefined) return refusal(404, 'NoSuchTableException');
    if (isRead) return this.#tableReply(metadata, url.endsWith('snapshots=refs'));
    if (commitId !== undefined && commitId !== commitIdOf(metadata)) return refusal(409, 'CommitFailedException');
    return this.#commit(key, metadata, parseJson(body) as TableChange);
  }

  #commit(key: string, metadata: TableMetadata, { requirements, updates }: TableChange): CatalogReply {
    const { tagStatus, hidesHistory, rejectsUsedSchemaIds, overwritesFirstSnapshot } = this.habits;
    const hasTag =
      requirements.some((each) => 'ref' in each && each.ref !== 'main') ||
      updates.some((each) => 'ref-name' in each && each['ref-name'] !== 'main');
    if (hasTag && tagStatus !== undefined) return refusal(tagStatus, 'CommitFailedException', 'The ref must be main');
    if (hidesHistory && updates.some(({ action }) => action === 'remove-snapshots')) {
      return refusal(400, 'UnsupportedOperationException');
    }
    const checked = requirements.filter(
      (each) => !(overwritesFirstSnapshot && 'ref' in each && each['snapshot-id'] === null),
    );
    if (!checked.every((requirement) => isMet(requirement, metadata))) return refusal(409, 'CommitFailedException');
    if (
      checked.length === requirements.length &&
      updates.some((each) => 'snapshot' in each && each.snapshot['sequence-number'] <= metadata['last-sequence-number'])
    ) {
      return refusal(409, 'CommitFailedException', 'The sequence number is taken');
    }
    const used = metadata.schemas.map((schema) => schema['schema-id']);
    if (rejectsUsedSchemaIds && updates.some((each) => 'schema' in each && used.includes(each.schema['schema-id']))) {
      return refusal(400, 'IllegalArgumentException', 'A schema with this id exists');
    }
    const replaced = { 'metadata-file': 'before', 'timestamp-ms': 0 };
    const next = applyUpdates(metadata, updates, { nowMs: this.#options.nowMs(), replaced });
    this.tables.set(key, next);
    return this.#tableReply(next, false);
  }

  #create(namespace: string, request: CreateRequest): CatalogReply {
    const key = `${namespace}/${request.name}`;
    if (this.tables.has(key)) return refusal(409, 'AlreadyExistsException');
    const { location, nowMs, newUuid } = this.#options;
    const problem = problemOf(request, this.habits);
    if (problem !== undefined) return refusal(400, 'BadRequestException', problem);
    const { 'format-version': version = 2, ...properties } = { ...this.habits.properties, ...request.properties };
    const table = { ...request, properties, partitionFields: request['partition-spec'].fields, location: undefined };
    const place = { uuid: newUuid(), location: request.location ?? `${location}/${request.name}`, nowMs: nowMs() };
    const metadata = { ...newTableMetadata(table, place), 'format-version': Number(version) };
    this.tables.set(key, metadata);
    return this.#tableReply(metadata, false);
  }

  #tableReply(metadata: TableMetadata, refsOnly: boolean): CatalogReply {
    const named = new Set(Object.values(metadata.refs ?? {}).map((ref) => ref['snapshot-id']));
    const { hidesHistory, overwritesFirstSnapshot, config = {} } = this.habits;
    const shown = metadata.snapshots?.filter((each) => !(refsOnly || hidesHistory) || named.has(each['snapshot-id']));
    const snapshots = hidesHistory ? shown?.map(({ 'parent-snapshot-id': _, ...rest }) => rest) : shown;
    const properties = overwritesFirstSnapshot
      ? { ...metadata.properties, 'nessie.commit.id': commitIdOf(metadata), 'nessie.commit.ref': 'main' }
      : metadata.properties;
    const body = {
      'metadata-location': 'here',
      metadata: { ...metadata, snapshots, properties },
      config,
      ...this.extras,
    };
    return { status: 200, body };
  }
}

function commitIdOf(metadata: TableMetadata): string {
  return crc32c(Buffer.from(stringifyJson(metadata))).toString(16);
}

function problemOf(request: CreateRequest, habits: CatalogHabits): string | undefined {
  if (habits.location === 'required' && !request.location) return 'Location information cannot be null';
  if (habits.location === 'rejected' && request.location) return 'The catalog chooses the location';
  if (habits.names?.test(request.name) === false) return 'The table name is not valid';
  if (habits.rejectsTransforms && request['partition-spec'].fields.length > 0) return 'Unsupported partition transform';
  return habits.rejectedProperties?.find((name) => name in request.properties);
}

interface CreateRequest {
  readonly name: string;
  readonly location?: string;
  readonly schema: NewTable['schema'];
  readonly 'partition-spec': { readonly fields: NewTable['partitionFields'] };
  readonly properties: Record<string, string>;
}

export function refusal(status: number, type: string, message = 'No'): CatalogReply {
  return { status, body: { error: { message, type, code: status } } };
}
