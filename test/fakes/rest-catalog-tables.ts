/** The tables and request handling of an Iceberg REST catalog, without a transport. */
import type { NewTable } from '../../src/iceberg/catalog.ts';
import { parseJson } from '../../src/iceberg/exact-json.ts';
import { newTableMetadata } from '../../src/iceberg/new-table-metadata.ts';
import { applyUpdates, isMet, type TableChange } from '../../src/iceberg/table-change.ts';
import type { TableMetadata } from '../../src/iceberg/table-metadata.ts';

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
  /** Extra fields for every table response. */
  extras: Readonly<Record<string, unknown>> = {};
  readonly #options: RestCatalogTablesOptions;

  constructor(options: RestCatalogTablesOptions) {
    this.#options = options;
  }

  /** Reads are served from `seen`, which may be stale. */
  answer({ method, url, body }: CatalogRequest, seen: ReadonlyMap<string, TableMetadata> = this.tables): CatalogReply {
    const path = url.replace(/\?.*/, '').replace(/^.*?\/v1\//, '');
    if (path === 'config')
      return { status: 200, body: { defaults: { prefix: 'no' }, overrides: { prefix: 'the lake' } } };
    const [prefix, , namespace, , name] = path.split('/');
    if (prefix !== 'the%20lake') return { status: 404 };
    if (namespace === undefined) {
      this.namespaces.add((parseJson(body) as { namespace: string[] }).namespace.join('%1F'));
      return { status: 200 };
    }
    if (!this.namespaces.has(namespace)) return refusal(404, 'NoSuchNamespaceException');
    if (name === undefined) return this.#create(namespace, parseJson(body) as CreateRequest);
    const key = `${namespace}/${name}`;
    const isRead = method === 'GET';
    const metadata = isRead ? seen.get(key) : this.tables.get(key);
    if (metadata === undefined) return refusal(404, 'NoSuchTableException');
    if (isRead) return this.#tableReply(metadata, url.endsWith('snapshots=refs'));
    const { requirements, updates } = parseJson(body) as TableChange;
    if (!requirements.every((requirement) => isMet(requirement, metadata)))
      return refusal(409, 'CommitFailedException');
    const replaced = { 'metadata-file': 'before', 'timestamp-ms': 0 };
    const next = applyUpdates(metadata, updates, { nowMs: this.#options.nowMs(), replaced });
    this.tables.set(key, next);
    return this.#tableReply(next, false);
  }

  #create(namespace: string, request: CreateRequest): CatalogReply {
    const key = `${namespace}/${request.name}`;
    if (this.tables.has(key)) return refusal(409, 'AlreadyExistsException');
    const { location, nowMs, newUuid } = this.#options;
    const table: NewTable = { ...request, partitionFields: request['partition-spec'].fields, location: undefined };
    const place = { uuid: newUuid(), location: `${location}/${request.name}`, nowMs: nowMs() };
    const metadata = newTableMetadata(table, place);
    this.tables.set(key, metadata);
    return this.#tableReply(metadata, false);
  }

  #tableReply(metadata: TableMetadata, refsOnly: boolean): CatalogReply {
    const named = new Set(Object.values(metadata.refs ?? {}).map((ref) => ref['snapshot-id']));
    const snapshots = metadata.snapshots?.filter((snapshot) => !refsOnly || named.has(snapshot['snapshot-id']));
    return { status: 200, body: { 'metadata-location': 'here', metadata: { ...metadata, snapshots }, ...this.extras } };
  }
}

interface CreateRequest {
  readonly name: string;
  readonly schema: NewTable['schema'];
  readonly 'partition-spec': { readonly fields: NewTable['partitionFields'] };
  readonly properties: Record<string, string>;
}

export function refusal(status: number, type: string, message = 'No'): CatalogReply {
  return { status, body: { error: { message, type, code: status } } };
}
