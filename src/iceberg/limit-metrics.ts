/** Applies `write.metadata.metrics.*`, with which a table keeps column values out of its manifests. */
import type { ColumnMetrics, DataFile } from './data-file.ts';
import { currentSchema, type TableMetadata } from './table-metadata.ts';
import { childrenOf, type Field } from './table-schema.ts';

const PREFIX = 'write.metadata.metrics.';

type Column = Pick<Field, 'id' | 'name' | 'type'>;

export function limitMetrics(file: DataFile, metadata: TableMetadata): DataFile {
  const { properties = {} } = metadata;
  if (!Object.keys(properties).some((key) => key.startsWith(PREFIX))) return file;
  const columns = new Map<number, ColumnMetrics>();
  for (const { id, name, type } of currentSchema(metadata).fields.flatMap(leavesOf)) {
    const mode = (properties[`${PREFIX}column.${name}`] ?? properties[`${PREFIX}default`] ?? 'full').toLowerCase();
    const metrics = file.columns.get(id);
    if (metrics === undefined || mode === 'none') continue;
    const { lowerBound, upperBound, ...counts } = metrics;
    const length = type === 'string' || type === 'binary' ? /^truncate\((\d+)\)$/.exec(mode)?.[1] : undefined;
    const isTooLong =
      length !== undefined && Math.max(lowerBound?.length ?? 0, upperBound?.length ?? 0) > Number(length);
    columns.set(id, mode === 'counts' || isTooLong ? counts : metrics);
  }
  return { ...file, columns };
}

function leavesOf(column: Column): Column[] {
  const { name, type } = column;
  if (typeof type === 'string') return [column];
  return childrenOf(type).flatMap((child) => leavesOf({ ...child, name: `${name}.${child.name}` }));
}
