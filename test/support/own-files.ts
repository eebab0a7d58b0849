import type { Catalog, TableIdentifier } from '../../src/iceberg/catalog.ts';
import { decompressPage } from '../../src/modules/lake/export/encoding/page-codec.ts';
import { liveFiles } from '../../src/modules/lake/export/live-files.ts';
import { ParquetReader } from '../../src/parquet/parquet-reader.ts';

/** These reads need not yield to the event loop. */
const TIMERS = { soon: queueMicrotask, after: () => ({ cancel() {} }) };

/** The data files of a table that only our writer has written. */
export async function* ownFiles(
  catalog: Catalog,
  identifier: TableIdentifier,
): AsyncGenerator<{ readonly path: string; readonly content: ParquetReader }> {
  const table = await catalog.load(identifier, 'refs');
  for await (const { path } of liveFiles(catalog, identifier, { timers: TIMERS })) {
    const bytes = await table!.files.read(path);
    if (bytes === undefined) throw new Error(`Table ${identifier.name} lists the missing file ${path}`);
    yield { path, content: new ParquetReader(bytes, decompressPage) };
  }
}
