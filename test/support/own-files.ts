import type { Catalog, TableIdentifier } from '../../src/iceberg/catalog.ts';
import { decompressPage } from '../../src/modules/lake/export/encoding/page-codec.ts';
import { liveFiles } from '../../src/modules/lake/export/live-files.ts';
import { ParquetReader } from '../../src/parquet/parquet-reader.ts';

/** Nothing here keeps others waiting. */
const TIMERS = { soon: queueMicrotask, after: () => ({ cancel() {} }) };

/** The data files of a table, all of which our writer made. */
export async function* ownFiles(
  catalog: Catalog,
  identifier: TableIdentifier,
): AsyncGenerator<{ readonly path: string; readonly content: ParquetReader }> {
  const table = await catalog.load(identifier, 'refs');
  for await (const { path } of liveFiles(catalog, identifier, { timers: TIMERS })) {
    yield { path, content: new ParquetReader((await table!.files.read(path))!, decompressPage) };
  }
}
