/**
 * Finds rows that repeat a value of a business key, such as events that a producer sent twice. Memory is bounded: only
 * hashes are kept, and a large table is read once for each share of them.
 */
import { createHash } from 'node:crypto';
import type { DuplicateRow, Duplicates } from '../../../admin-api/lake.ts';
import type { ExportTable } from '../../../iceberg/export-table.ts';
import type { Value } from '../../../parquet/column-reader.ts';
import { decimalOf } from '../../../std/column-types.ts';
import type { Target } from './encoding/json-layout.ts';
import { JsonLayout } from './encoding/json-layout.ts';
import { ExportError } from './export-error.ts';
import { OFFSET, PARTITION } from './found-offsets.ts';
import type { LiveFile } from './live-files.ts';

/** A pass takes 64 MB. */
const VALUES_PER_PASS = 3_000_000;
const EXAMPLES_MAX = 10;
const EXAMPLE_CHARACTERS_MAX = 200;

export interface SearchedTable extends Pick<ExportTable, 'schema' | 'origins'> {
  readonly files: AsyncIterable<LiveFile>;
}

type KeyColumn = Pick<Target, 'name' | 'type'>;

interface KeyedRow {
  readonly key: Uint8Array | string | undefined;
  readonly partition: number;
  readonly offset: number;
}

export async function findDuplicates(
  table: SearchedTable,
  field: string,
  valuesPerPass = VALUES_PER_PASS,
): Promise<Duplicates> {
  const columns = columnsOf(table, field);
  const files: LiveFile[] = [];
  for await (const file of table.files) files.push(file);
  const rowsMax = files.reduce((sum, { recordCount }) => sum + recordCount, 0);
  const passes = Math.ceil(rowsMax / valuesPerPass);
  const found = { rows: 0, withoutValue: 0, duplicates: 0, examples: [] as DuplicateRow[] };
  for (let pass = 0; pass < passes; pass++) {
    const seen = new HashSet(rowsMax / passes);
    found.rows = 0;
    found.withoutValue = 0;
    await visitRows(files, columns, ({ key, partition, offset }) => {
      found.rows++;
      if (key === undefined) {
        found.withoutValue++;
        return;
      }
      const hash = createHash('sha256').update(key).digest();
      if (hash.readUInt32LE(28) % passes !== pass || seen.add(hash)) return;
      if (found.duplicates++ >= EXAMPLES_MAX) return;
      found.examples.push({ value: Buffer.from(key).toString().slice(0, EXAMPLE_CHARACTERS_MAX), partition, offset });
    });
  }
  return found;
}

/** A JSON field may have several columns, of which a row's first value counts. */
function columnsOf(table: SearchedTable, field: string): readonly KeyColumn[] {
  const all = table.schema.fields.flatMap(({ name, type }) => (typeof type === 'string' ? [{ name, type }] : []));
  const names = new JsonLayout(table).routes.get(field)?.targets.map(({ name }) => name) ?? [field];
  const columns = names.flatMap((name) => all.filter((column) => column.name === name));
  if (columns.length > 0) return columns;
  const some = all.slice(0, 30).map(({ name }) => name);
  throw new ExportError(
    'refused',
    `The table has no column for ${field} to compare. Its columns include ${some.join(', ')}`,
  );
}

async function visitRows(
  files: readonly LiveFile[],
  keys: readonly KeyColumn[],
  visit: (row: KeyedRow) => void,
): Promise<void> {
  const scales = keys.map(({ type }) => decimalOf(type)?.scale ?? 0);
  for (const file of files) {
    for await (const { columns, isDeleted } of file.rows([PARTITION, OFFSET, ...keys.map(({ name }) => [name])])) {
      const [partitions, offsets, ...values] = columns;
      for (const [row, partition] of partitions!.entries()) {
        if (isDeleted(row)) continue;
        const at = values.findIndex((column) => (column[row] ?? null) !== null);
        const key = at === -1 ? undefined : keyOf(values[at]![row]!, scales[at]!);
        visit({ key, partition: Number(partition), offset: Number(offsets![row]) });
      }
    }
  }
}

/** Equal numbers get the same text in columns of different types. */
function keyOf(value: Value, scale: number): Uint8Array | string {
  if (value instanceof Uint8Array) return value;
  if (scale === 0) return `${value}`;
  return `${value}`.replace(/\d+/, (unscaled) => {
    const digits = unscaled.padStart(scale + 1, '0');
    return `${digits.slice(0, -scale)}.${digits.slice(-scale)}`.replace(/\.?0*$/, '');
  });
}

/** Keeps 95 bits of each hash, with linear probing. */
class HashSet {
  readonly #words: Int32Array;
  readonly #slots: number;
  #count = 0;

  constructor(expected: number) {
    this.#slots = Math.ceil(expected * 1.75) + 1_000;
    this.#words = new Int32Array(this.#slots * 3);
  }

  /** False if it has the hash already. */
  add(hash: Buffer): boolean {
    const words = this.#words;
    // A first word of 0 marks a free slot.
    const own = [hash.readInt32LE(0) | 1, hash.readInt32LE(4), hash.readInt32LE(8)];
    let at = (hash.readUInt32LE(12) % this.#slots) * 3;
    for (; words[at] !== 0; at = (at + 3) % words.length) {
      if (words[at] === own[0] && words[at + 1] === own[1] && words[at + 2] === own[2]) return false;
    }
    if (++this.#count === this.#slots)
      throw new ExportError('unsupported', 'The files have more rows than their manifests say');
    words.set(own, at);
    return true;
  }
}
