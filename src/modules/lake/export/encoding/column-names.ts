/** Chooses names for new columns that every engine accepts and can tell apart. */

import { type ColumnOrigins, NO_ORIGINS } from '../../../../iceberg/column-origins.ts';
import { fieldPaths, type TableSchema } from '../../../../iceberg/table-schema.ts';
import { columnPrefix } from './initial-columns.ts';
import { OWN_NAMES } from './json-layout.ts';

/** Engines based on the Java library reject a table with one of these column names. */
const ICEBERG_NAMES = [
  '_file',
  '_pos',
  '_deleted',
  '_spec_id',
  '_partition',
  '_row_id',
  '_last_updated_sequence_number',
  // Partition fields.
  ...['hour', 'day', 'month', 'year'].map((unit) => `${columnPrefix('json')}timestamp_${unit}`),
];

/** pyiceberg cannot filter on a name with a dot. */
const UNFIT = /[.\p{Cc}\p{Cs}]/gu;

export class ColumnNames {
  readonly #taken: Set<string>;

  constructor(taken: readonly string[]) {
    this.#taken = new Set(taken.map(withoutCase));
  }

  /** For the top level of a table. */
  static of(schema: TableSchema, { dropped, partitionNames }: ColumnOrigins = NO_ORIGINS): ColumnNames {
    const earlier = dropped.map(({ name }) => name);
    return new ColumnNames([
      ...ICEBERG_NAMES,
      ...OWN_NAMES,
      ...partitionNames,
      ...earlier,
      ...fieldPaths(schema.fields),
    ]);
  }

  isFree(name: string): boolean {
    return name === plain(name) && !this.#taken.has(withoutCase(name));
  }

  /** `log.level` becomes `log_level`, and `E` beside `e` becomes `E_2`. */
  take(wanted: string): string {
    let name = plain(wanted);
    for (let number = 2; !this.isFree(name); number++) name = `${plain(wanted)}_${number}`;
    this.#taken.add(withoutCase(name));
    return name;
  }
}

function plain(name: string): string {
  return name.replace(UNFIT, '_') || '_';
}

/** Java's equalsIgnoreCase, which Spark uses, also equates `İ` and `ı` with `i`. */
function withoutCase(name: string): string {
  return name.toLowerCase().toUpperCase().replaceAll('\u0307', '');
}
