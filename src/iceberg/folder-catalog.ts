/**
 * A catalog without a server, in the layout that engines can open by path:
 *
 *     WAREHOUSE/NAMESPACE/TABLE/metadata/v<N>.metadata.json    created once, by the commit of version N
 *     WAREHOUSE/NAMESPACE/TABLE/metadata/version-hint.text     N, or slightly less
 *
 * Exclusive creation decides between concurrent writers. Timing keeps that safe although old versions are deleted: a
 * version is kept for at least half an hour, and no writer commits on a state that it checked over ten minutes ago.
 */

import type { Environment } from '../std/environment.ts';
import { bytesEqual } from '../std/hex.ts';
import { IdleCache } from '../std/idle-cache.ts';
import type { ObjectStore, StoredObject } from '../std/object-store.ts';
import {
  type Catalog,
  type CommitOutcome,
  type LoadedTable,
  type NewTable,
  type TableIdentifier,
  tableName,
} from './catalog.ts';
import { parseJson } from './exact-json.ts';
import { newUuid } from './identities.ts';
import { MetadataEncoder } from './metadata-encoder.ts';
import { newTableMetadata } from './new-table-metadata.ts';
import { applyUpdates, isMet, type TableChange } from './table-change.ts';
import { TableError } from './table-error.ts';
import { callStore, TableFiles, toTableError } from './table-files.ts';
import type { TableMetadata } from './table-metadata.ts';

export interface FolderCatalogOptions {
  readonly store: ObjectStore;
  /** A key prefix without leading or trailing slash. Empty for the root of the store. */
  readonly warehouse: string;
  readonly environment: Pick<Environment, 'clock' | 'random'>;
}

/** Must be well below {@link OLD_VERSION_AGE_MIN_MS}. */
const STATE_AGE_MAX_MS = 10 * 60_000;
const OLD_VERSION_AGE_MIN_MS = 30 * 60_000;
/** A table that is unused for this long may belong to a deleted topic, or to another broker by now. */
const CACHED_MS = 15 * 60_000;
/** As many as other engines keep. */
const VERSIONS_MIN = 100;
const ATTEMPTS_MAX = 3;
/** Enough of a metadata file to include the table's id and its update time. */
const HEAD_BYTES = 512;
const VERSION_FILE = /\/v(\d+)(\.gz)?\.metadata\.json$/;

interface KnownVersion {
  readonly key: string;
  readonly sizeBytes: number;
  readonly head: Uint8Array;
  readonly metadata: TableMetadata;
}

export class FolderCatalog implements Catalog {
  readonly createsTag = true;
  readonly #store: ObjectStore;
  readonly #warehouse: string;
  readonly #environment: Pick<Environment, 'clock' | 'random'>;
  readonly #files: TableFiles;
  readonly #encoder = new MetadataEncoder();
  /** Caches the newest version by folder, because parsing a day of snapshots stalls the event loop. */
  readonly #known: IdleCache<string, KnownVersion>;
  /** By folder, the last version for which this catalog wrote the hint. */
  readonly #hinted: IdleCache<string, number>;

  constructor({ store, warehouse, environment }: FolderCatalogOptions) {
    this.#store = store;
    this.#warehouse = warehouse;
    this.#environment = environment;
    this.#files = new TableFiles(store);
    this.#known = new IdleCache(environment.clock, CACHED_MS);
    this.#hinted = new IdleCache(environment.clock, CACHED_MS);
  }

  async load(identifier: TableIdentifier): Promise<LoadedTable | undefined> {
    const loadedMs = this.#environment.clock.monotonicMs();
    const folder = this.#folderOf(identifier);
    for (let attempt = 1; ; attempt++) {
      const last = await this.#lastVersion(folder);
      if (last === undefined) return undefined;
      const { key } = last;
      const metadata = (await this.#knownMetadata(folder, last)) ?? (await this.#readMetadata(folder, key));
      if (metadata !== undefined) return this.#toTable(identifier, key, { metadata, loadedMs });
      if (attempt === ATTEMPTS_MAX) throw new TableError('unavailable', `${key} is listed but cannot be read`);
    }
  }

  async create(identifier: TableIdentifier, table: NewTable): Promise<LoadedTable | 'exists'> {
    const { clock, random } = this.#environment;
    const loadedMs = clock.monotonicMs();
    const folder = this.#folderOf(identifier);
    const location = `${this.#store.location}/${folder}`;
    if (table.location !== undefined && table.location !== location) {
      throw new TableError(
        'unsupported',
        `Without a catalog, table ${tableName(identifier)} can only be in ${location}`,
      );
    }
    if ((await this.#lastVersion(folder)) !== undefined) return 'exists';
    const metadata = newTableMetadata(table, { uuid: newUuid(random), location, nowMs: clock.wallMs() });
    const outcome = await this.#writeVersion(folder, 1, metadata);
    if (outcome === 'exists') return 'exists';
    if (outcome === 'unknown')
      throw new TableError('unavailable', `The outcome of creating table ${tableName(identifier)} is unknown`);
    await this.#writeHint(folder, 1);
    return this.#toTable(identifier, versionKey(folder, 1), { metadata, loadedMs });
  }

  async commit(table: LoadedTable, { requirements, updates }: TableChange): Promise<CommitOutcome> {
    const { clock } = this.#environment;
    const folder = this.#folderOf(table.identifier);
    const version = versionOf(table.metadataLocation);
    let checkedMs = table.loadedMs;
    if (clock.monotonicMs() - checkedMs > STATE_AGE_MAX_MS) {
      checkedMs = clock.monotonicMs();
      if (versionOf((await this.#lastVersion(folder))?.key ?? '') !== version) return 'conflict';
    }
    if (!requirements.every((requirement) => isMet(requirement, table.metadata))) return 'conflict';
    const replaced = { 'metadata-file': table.metadataLocation, 'timestamp-ms': table.metadata['last-updated-ms'] };
    const metadata = applyUpdates(table.metadata, updates, { nowMs: clock.wallMs(), replaced });
    const outcome = await this.#writeVersion(folder, version + 1, metadata);
    if (outcome === 'exists') return 'conflict';
    // After a long pause, this process may have recreated a version that other writers had created and deleted.
    if (outcome === 'unknown' || clock.monotonicMs() - checkedMs > STATE_AGE_MAX_MS) return 'unknown';
    await this.#writeHint(folder, version + 1);
    return this.#toTable(table.identifier, versionKey(folder, version + 1), {
      metadata,
      loadedMs: clock.monotonicMs(),
    });
  }

  /** Ages are measured by the store's timestamps. */
  async removeOldVersions(identifier: TableIdentifier): Promise<void> {
    const versions = await this.#versions(this.#folderOf(identifier));
    const newestMs = Math.max(0, ...versions.map(({ modifiedMs }) => modifiedMs));
    const last = Math.max(0, ...versions.map(({ key }) => versionOf(key)));
    const old = versions.filter(
      ({ key, modifiedMs }) => versionOf(key) <= last - VERSIONS_MIN && newestMs - modifiedMs > OLD_VERSION_AGE_MIN_MS,
    );
    if (old.length > 0) await callStore(() => this.#store.remove(old.map(({ key }) => key)));
  }

  #folderOf(identifier: TableIdentifier): string {
    const parts = [...identifier.namespace, identifier.name];
    const wrong = parts.find((part) => part === '' || part === '.' || part === '..' || /[/\\]/.test(part));
    if (wrong !== undefined) throw new TableError('unsupported', `"${wrong}" is not a valid folder name`);
    return [...(this.#warehouse === '' ? [] : [this.#warehouse]), ...parts].join('/');
  }

  #toTable(
    identifier: TableIdentifier,
    key: string,
    { metadata, loadedMs }: { metadata: TableMetadata; loadedMs: number },
  ): LoadedTable {
    return { identifier, metadata, files: this.#files, metadataLocation: `${this.#store.location}/${key}`, loadedMs };
  }

  async #knownMetadata(folder: string, { key, sizeBytes }: StoredObject): Promise<TableMetadata | undefined> {
    const known = this.#known.get(folder);
    if (known?.key !== key || known.sizeBytes !== sizeBytes) return undefined;
    // The table may have been recreated, or another engine may have overwritten this version.
    const head = await callStore(() => this.#store.read(key, { from: 0, to: known.head.length }));
    return head !== undefined && bytesEqual(head, known.head) ? known.metadata : undefined;
  }

  async #readMetadata(folder: string, key: string): Promise<TableMetadata | undefined> {
    const content = await callStore(() => this.#store.read(key));
    if (content === undefined) return undefined;
    const metadata = parseMetadata(content, key);
    this.#remember(folder, { key, content, metadata });
    return metadata;
  }

  #remember(
    folder: string,
    { key, content, metadata }: { key: string; content: Uint8Array; metadata: TableMetadata },
  ): void {
    this.#known.set(folder, {
      key,
      sizeBytes: content.length,
      head: Uint8Array.from(content.subarray(0, HEAD_BYTES)),
      metadata,
    });
  }

  async #lastVersion(folder: string): Promise<StoredObject | undefined> {
    let last: StoredObject | undefined;
    for (const each of await this.#versions(folder)) {
      if (last === undefined || versionOf(each.key) > versionOf(last.key)) last = each;
    }
    if (last?.key.endsWith('.gz.metadata.json') !== true) return last;
    throw new TableError(
      'unsupported',
      `${last.key} is compressed: unset write.metadata.compression-codec in the engine that wrote it`,
    );
  }

  async #versions(folder: string): Promise<StoredObject[]> {
    const found: StoredObject[] = [];
    let after: string | undefined;
    for (;;) {
      const { objects, isLast } = await callStore(() => this.#store.list(`${folder}/metadata/v`, after));
      found.push(...objects.filter(({ key }) => VERSION_FILE.test(key)));
      if (isLast) break;
      after = objects.at(-1)!.key;
    }
    return found;
  }

  /** Returns `exists` only if another writer created the version: an existing file is compared with ours. */
  async #writeVersion(
    folder: string,
    version: number,
    metadata: TableMetadata,
  ): Promise<'created' | 'exists' | 'unknown'> {
    const key = versionKey(folder, version);
    const content = this.#encoder.encode(metadata);
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      try {
        let isCreated = (await callStore(() => this.#store.create(key, [content]))) === 'created';
        if (!isCreated) {
          const present = await callStore(() => this.#store.read(key));
          if (present === undefined) continue;
          isCreated = bytesEqual(present, content);
        }
        if (isCreated) this.#remember(folder, { key, content, metadata });
        return isCreated ? 'created' : 'exists';
      } catch (error) {
        if (!(error instanceof TableError) || (error.kind !== 'unavailable' && attempt === 1)) throw error;
      }
    }
    return 'unknown';
  }

  /** Checks for later versions after writing, because a stale hint would hide the newest commit from readers. */
  async #writeHint(folder: string, version: number): Promise<void> {
    const followsOwn = this.#hinted.get(folder) === version - 1;
    let next = version;
    try {
      do {
        await this.#store.put(`${folder}/metadata/version-hint.text`, [Buffer.from(String(next))]);
        next++;
      } while ((await this.#store.sizeOf(versionKey(folder, next))) !== undefined);
      // Hadoop's local file system leaves a checksum of the hint that it wrote, and logs an error once that is stale.
      if (!followsOwn && this.#store.location.startsWith('file:'))
        await this.#store.remove([`${folder}/metadata/.version-hint.text.crc`]);
      this.#hinted.set(folder, version);
    } catch (error) {
      // The commit has succeeded, and the next one writes the hint again.
      if (!(toTableError(error) instanceof TableError)) throw error;
    }
  }
}

function versionKey(folder: string, version: number): string {
  return `${folder}/metadata/v${version}.metadata.json`;
}

function versionOf(key: string): number {
  return Number(VERSION_FILE.exec(key)?.[1] ?? 0);
}

function parseMetadata(content: Uint8Array, key: string): TableMetadata {
  try {
    return parseJson(
      Buffer.from(content.buffer, content.byteOffset, content.byteLength).toString('utf8'),
    ) as TableMetadata;
  } catch (error) {
    throw new TableError('unsupported', `${key} is corrupt: ${(error as Error).message}`, { cause: error });
  }
}
