/** Changes a table as query engines do: adds data files and delete files, and rewrites data files. */

import { AvroFileWriter } from '../../src/iceberg/avro-file.ts';
import { list, optional, record, required } from '../../src/iceberg/avro-schema.ts';
import type { Catalog, LoadedTable, TableIdentifier } from '../../src/iceberg/catalog.ts';
import type { DataFile } from '../../src/iceberg/data-file.ts';
import { writeDataManifest } from '../../src/iceberg/data-manifest.ts';
import { newSnapshotId } from '../../src/iceberg/identities.ts';
import { ADDED, toManifestDataFile } from '../../src/iceberg/manifest.ts';
import type { ManifestFile } from '../../src/iceberg/manifest-list.ts';
import { avroName, partitionRecord } from '../../src/iceberg/partition-spec.ts';
import { planReplacements, replaceFiles } from '../../src/iceberg/rewrite-files.ts';
import {
  mainChange,
  manifestsOf,
  metadataAddress,
  type NewManifest,
  writeSnapshot,
} from '../../src/iceberg/snapshot-writer.ts';
import { pageCompression } from '../../src/modules/lake/export/encoding/page-codec.ts';
import { ParquetWriter } from '../../src/parquet/parquet-writer.ts';
import { assert } from '../../src/std/assert.ts';
import type { Environment } from '../../src/std/environment.ts';
import { toHex } from '../../src/std/hex.ts';

const POSITION_COLUMNS = [
  { id: 2_147_483_546, name: 'file_path', required: true, type: 'string' },
  { id: 2_147_483_545, name: 'pos', required: true, type: 'long' },
] as const;

interface Deletes {
  readonly content: 1 | 2;
  readonly file: Uint8Array;
  readonly rows: number;
  readonly equalityIds?: readonly number[];
  /** The partition value. */
  readonly day: number;
}

export class OtherEngine {
  readonly #catalog: Catalog;
  readonly #identifier: TableIdentifier;
  readonly #machine: Pick<Environment, 'clock' | 'timers' | 'random'>;

  constructor(
    catalog: Catalog,
    identifier: TableIdentifier,
    machine: Pick<Environment, 'clock' | 'timers' | 'random'>,
  ) {
    this.#catalog = catalog;
    this.#identifier = identifier;
    this.#machine = machine;
  }

  /** Commits position deletes for a data file. */
  deletePositions(path: string, places: readonly number[], day = 10): Promise<void> {
    const writer = new ParquetWriter(POSITION_COLUMNS, {
      compression: pageCompression,
      sortedBy: [],
      metadata: new Map(),
    });
    for (const place of places) {
      writer.leaf(0).bytes(Buffer.from(path));
      writer.leaf(1).long(place);
      writer.endRow();
    }
    return this.#addDeletes({ content: 1, file: contentOf(writer), rows: places.length, day });
  }

  /** Commits equality deletes for the day's existing rows with these offsets. */
  deleteOffsets(offsets: readonly number[], day = 10): Promise<void> {
    const columns = [{ id: 2, name: 'offset', required: true, type: 'long' }] as const;
    const writer = new ParquetWriter(columns, { compression: pageCompression, sortedBy: [], metadata: new Map() });
    for (const offset of offsets) {
      writer.leaf(0).long(offset);
      writer.endRow();
    }
    return this.#addDeletes({ content: 2, file: contentOf(writer), rows: offsets.length, equalityIds: [2], day });
  }

  /** Replaces a data file, as a copy-on-write delete or a compaction does. */
  async replace(path: string, by: readonly DataFile[]): Promise<void> {
    const table = await this.#load();
    const before = (await manifestsOf(table))!;
    const paths = new Set([path]);
    const rewrite = (await planReplacements(table, { manifests: before, paths }, this.#machine)).get(path);
    assert(rewrite !== undefined, `${path} is in the table`);
    const id = newSnapshotId(this.#machine.random);
    const changed = await replaceFiles(
      table,
      { manifests: before, finished: [{ rewrite, files: by }], id },
      this.#machine,
    );
    await this.#commit(table, { before, ...changed! });
  }

  async insert(file: DataFile): Promise<undefined> {
    const table = await this.#load();
    const before = (await manifestsOf(table))!;
    const spec = table.metadata['partition-specs'][0]!;
    const entries = [{ status: ADDED, data_file: toManifestDataFile(file, spec) }];
    const added = await writeDataManifest(table, { spec, entries }, this.#machine);
    await this.#commit(table, { before, kept: before, added: [added] });
  }

  async #addDeletes({ content, file, rows, equalityIds, day }: Deletes): Promise<void> {
    const { random } = this.#machine;
    const table = await this.#load();
    const name = `deletes-${toHex(random.bytes(8))}`;
    const path = `${table.metadata.location}/data/${name}.parquet`;
    await table.files.create(path, [file]);
    const id = table.metadata['default-spec-id'];
    const spec = table.metadata['partition-specs'].find((each) => each['spec-id'] === id)!;
    const dataFile = record('r2', [
      required(134, 'content', 'int'),
      required(100, 'file_path', 'string'),
      required(101, 'file_format', 'string'),
      required(102, 'partition', partitionRecord(spec)),
      required(103, 'record_count', 'long'),
      required(104, 'file_size_in_bytes', 'long'),
      optional(135, 'equality_ids', list(136, 'int')),
    ]);
    const schema = record('manifest_entry', [required(0, 'status', 'int'), required(2, 'data_file', dataFile)]);
    const writer = new AvroFileWriter(schema, { content: 'deletes' }, random);
    writer.add({
      status: 1,
      data_file: {
        content,
        file_path: path,
        file_format: 'PARQUET',
        partition: Object.fromEntries(spec.fields.map(({ name }) => [avroName(name), day])),
        record_count: rows,
        file_size_in_bytes: file.length,
        equality_ids: equalityIds,
      },
    });
    const manifest = writer.finish();
    const address = metadataAddress(table, `${name}.avro`);
    await table.files.create(address, [manifest]);
    const added: NewManifest = {
      manifest_path: address,
      manifest_length: manifest.length,
      partition_spec_id: id,
      content: 1,
      added_files_count: 1,
      existing_files_count: 0,
      deleted_files_count: 0,
      added_rows_count: rows,
      existing_rows_count: 0,
      deleted_rows_count: 0,
    };
    const before = (await manifestsOf(table))!;
    await this.#commit(table, { before, kept: before, added: [added] });
  }

  async #load(): Promise<LoadedTable> {
    return (await this.#catalog.load(this.#identifier, 'all'))!;
  }

  async #commit(
    table: LoadedTable,
    manifests: {
      readonly before: readonly ManifestFile[];
      readonly kept: readonly ManifestFile[];
      readonly added: readonly NewManifest[];
    },
  ): Promise<void> {
    const id = newSnapshotId(this.#machine.random);
    const growth = { records: 0, dataFiles: 0, filesSize: 0 };
    const content = { id, operation: 'overwrite', ...manifests, growth, summary: {} } as const;
    const snapshot = await writeSnapshot(table, content, this.#machine);
    // Drop the summary fields that only Flotilla writes.
    const change = mainChange(table, { ...snapshot, summary: { operation: 'overwrite' } });
    assert(typeof (await this.#catalog.commit(table, change)) === 'object', 'Nobody else commits now');
  }
}

function contentOf(writer: ParquetWriter): Uint8Array {
  return Buffer.concat(writer.finish().content);
}
