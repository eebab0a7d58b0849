import type { NewColumn } from '../../../../iceberg/export-table.ts';
import { isWidening } from '../../../../std/column-types.ts';
import { ColumnNames } from './column-names.ts';
import { type JsonLayout, suffixOf } from './json-layout.ts';

/** The schema changes that give each declared field a column of its type. */
export function declaredChanges(layout: JsonLayout): readonly NewColumn[] {
  const names = ColumnNames.of(layout.schema, layout.origins);
  return layout.pending.map((declared): NewColumn => {
    const { field, type } = declared;
    const targets = layout.routes.get(field)?.targets ?? [];
    const narrower = targets.find((target) => isWidening(target.type, type));
    if (narrower !== undefined) return { name: narrower.name, type };
    const [older] = targets;
    const name = names.take(older === undefined ? field : older.name + suffixOf(declared));
    return name === field ? { name, type } : { name, type, field };
  });
}
