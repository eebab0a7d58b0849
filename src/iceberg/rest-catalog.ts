/** A client for Iceberg's REST catalog protocol. */

import type { Clock } from '../std/environment.ts';
import { IdleCache } from '../std/idle-cache.ts';
import type { ObjectStore } from '../std/object-store.ts';
import {
  type Catalog,
  type CommitOutcome,
  type LoadedTable,
  type NewTable,
  type TableIdentifier,
  tableName,
} from './catalog.ts';
import { adviceFor, createRestTable } from './create-rest-table.ts';
import { compareLongs } from './exact-json.ts';
import { mergeSettings } from './merge-settings.ts';
import {
  errorOf,
  isUncertain,
  RestClient,
  type RestClientOptions,
  type RestReply,
  type Settings,
  toError,
} from './rest-client.ts';
import type { TableChange } from './table-change.ts';
import { isUnavailable, TableError } from './table-error.ts';
import { callStore, TableFiles } from './table-files.ts';
import { MAIN, refIdOf, type TableMetadata } from './table-metadata.ts';

export interface RestCatalogOptions extends RestClientOptions {
  /** Opens the store of a table. Called again when its settings change. */
  readonly storeOf: (location: string, access: TableAccess) => ObjectStore | Promise<ObjectStore>;
  /** Local store settings. The catalog's overrides and per-table settings take precedence. */
  readonly settings?: Settings;
  /** Where new tables go if the catalog does not choose a location. */
  readonly root?: string | undefined;
  readonly clock: Clock;
}

export interface TableAccess {
  /** May include temporary credentials. */
  readonly settings: Settings;
  /** Fetches the current settings from the catalog. */
  renew(): Promise<Settings>;
}

interface TableAnswer {
  readonly metadata: TableMetadata;
  readonly 'metadata-location'?: string;
  readonly config?: Readonly<Record<string, string>>;
  readonly 'storage-credentials'?: readonly { prefix: string; config: Readonly<Record<string, string>> }[];
}

interface NewestState extends Pick<TableMetadata, 'table-uuid' | 'last-sequence-number'> {
  /** Since when the catalog has returned only older states. */
  olderSinceMs?: number;
}

/** An older state that lasts this long is the real one, as after the reset of a Nessie branch. */
const STALE_MS_MAX = 60_000;
/** A table that is unused for this long may belong to a deleted topic, or to another broker by now. */
const CACHED_MS = 2 * 86_400_000;

export class RestCatalog implements Catalog {
  readonly #client: RestClient;
  readonly #options: RestCatalogOptions;
  readonly #files: IdleCache<string, { readonly source: string; readonly files: TableFiles }>;
  /** The newest state seen of each table. */
  readonly #newest: IdleCache<string, NewestState>;
  /** Tokens that the catalog has issued for single tables. */
  readonly #tokens: IdleCache<string, string | undefined>;

  constructor(options: RestCatalogOptions) {
    this.#options = options;
    this.#client = new RestClient(options);
    this.#files = new IdleCache(options.clock, CACHED_MS);
    this.#newest = new IdleCache(options.clock, CACHED_MS);
    this.#tokens = new IdleCache(options.clock, CACHED_MS);
  }

  async load(identifier: TableIdentifier, snapshots: 'all' | 'refs'): Promise<LoadedTable | undefined> {
    const reply = await this.#client.send('GET', `${await this.#pathOf(identifier)}?snapshots=${snapshots}`);
    if (reply.status === 404 && errorOf(reply) !== undefined) return undefined;
    return this.#toTable(identifier, reply);
  }

  async create(identifier: TableIdentifier, table: NewTable): Promise<LoadedTable | 'exists'> {
    const reply = await createRestTable(this.#client, { ...identifier, table, root: this.#options.root });
    return reply.status === 409 ? 'exists' : this.#toTable(identifier, reply);
  }

  async commit(
    table: LoadedTable,
    { requirements, updates }: TableChange,
    noteFailure?: (reason: string) => void,
  ): Promise<CommitOutcome> {
    const { namespace, name } = table.identifier;
    const path = (await this.#pathOf(table.identifier)) + firstCommitGuard(table.metadata);
    const request = { identifier: { namespace, name }, requirements, updates };
    let reply: RestReply;
    try {
      reply = await this.#client.send('POST', path, request, this.#tokens.get(keyOf(table.identifier)));
    } catch (error) {
      if (!isUnavailable(error)) throw error;
      noteFailure?.(error.message);
      return 'unknown';
    }
    if (reply.status === 200 && reply.body?.metadata !== undefined)
      return this.#toTable(table.identifier, reply, table.files);
    const error = toError(reply, `A request for table ${tableName(table.identifier)}`);
    noteFailure?.(error.message);
    if (reply.status === 409 || isOutdated(reply)) return 'conflict';
    // A truncated 200 response counts as no response.
    if (isUncertain(reply) || reply.status === 200) return 'unknown';
    throw error;
  }

  async #pathOf({ namespace, name }: TableIdentifier): Promise<string> {
    return `namespaces/${await this.#client.namespacePath(namespace)}/tables/${encodeURIComponent(name)}`;
  }

  async #toTable(identifier: TableIdentifier, reply: RestReply, files?: TableFiles): Promise<LoadedTable> {
    const answer = toAnswer(identifier, reply);
    this.#checkOrder(identifier, answer);
    if (files === undefined) this.#tokens.set(keyOf(identifier), answer.config?.token);
    return {
      identifier,
      metadata: answer.metadata,
      files: files ?? (await this.#filesOf(identifier, answer)),
      metadataLocation: answer['metadata-location'] ?? '',
      loadedMs: this.#options.clock.monotonicMs(),
    };
  }

  /** Rejects stale states, which a read replica of the catalog's database can return. */
  #checkOrder(identifier: TableIdentifier, { metadata }: TableAnswer): void {
    const name = keyOf(identifier);
    const newest = this.#newest.get(name);
    const isSame = newest?.['table-uuid'] === metadata['table-uuid'];
    if (isSame && compareLongs(metadata['last-sequence-number'], newest['last-sequence-number']) < 0) {
      const nowMs = this.#options.clock.monotonicMs();
      newest.olderSinceMs ??= nowMs;
      if (nowMs - newest.olderSinceMs < STALE_MS_MAX) {
        throw new TableError('unavailable', `The catalog returned a stale state of table ${tableName(identifier)}`);
      }
    }
    this.#newest.set(name, {
      'table-uuid': metadata['table-uuid'],
      'last-sequence-number': metadata['last-sequence-number'],
    });
  }

  /** Cached, because every response has credentials but they rarely change. */
  async #filesOf(identifier: TableIdentifier, answer: TableAnswer): Promise<TableFiles> {
    const { location } = answer.metadata;
    const settings = await this.#settingsOf(answer);
    const source = JSON.stringify([location, settings]);
    const name = keyOf(identifier);
    const known = this.#files.get(name);
    if (known?.source === source) return known.files;
    const renew = async () => {
      const reply = await this.#client.send('GET', `${await this.#pathOf(identifier)}?snapshots=refs`);
      return this.#settingsOf(toAnswer(identifier, reply));
    };
    const files = new TableFiles(await callStore(async () => this.#options.storeOf(location, { settings, renew })));
    this.#files.set(name, { source, files });
    return files;
  }

  async #settingsOf({ metadata, config, ...answer }: TableAnswer): Promise<Settings> {
    const [credentials] = (answer['storage-credentials'] ?? [])
      .filter(({ prefix }) => metadata.location.startsWith(prefix))
      .sort((a, b) => b.prefix.length - a.prefix.length);
    const general = await this.#client.settings(this.#options.settings ?? {});
    return mergeSettings(general, { ...config, ...credentials?.config });
  }
}

/**
 * Nessie before 0.101.1 ignores the requirement that a table is still empty, so a late first append would replace all
 * its rows. A commit to `TABLE#COMMIT` conflicts with any change of the table since that Nessie commit.
 */
function firstCommitGuard(metadata: TableMetadata): string {
  // A table that was moved out of Nessie can keep the id, but only Nessie's REST server adds the branch.
  const { 'nessie.commit.id': commitId, 'nessie.commit.ref': branch } = metadata.properties ?? {};
  const isNessie = commitId !== undefined && branch !== undefined;
  return isNessie && refIdOf(metadata, MAIN) === undefined ? encodeURIComponent(`#${commitId}`) : '';
}

function keyOf({ namespace, name }: TableIdentifier): string {
  return JSON.stringify([namespace, name]);
}

function toAnswer(identifier: TableIdentifier, reply: RestReply): TableAnswer {
  const answer = reply.body as TableAnswer | undefined;
  if (reply.status === 200 && answer?.metadata !== undefined) return answer;
  const advice = adviceFor(reply, [...identifier.namespace, identifier.name]);
  throw toError(reply, `A request for table ${tableName(identifier)}`, advice);
}

/** Older servers respond with 400 if another writer has taken the sequence number. */
function isOutdated(reply: RestReply): boolean {
  return reply.status === 400 && /sequence number/i.test(errorOf(reply)?.message ?? '');
}
