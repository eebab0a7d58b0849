/**
 * Maps the fields of schemas to a table's columns, and plans the columns that are missing. The table is the union of
 * the schemas that its records used: a column is added or widened, but never removed, and a field that changes its
 * type in another way gets a sibling such as `amount__string`.
 */

import { NO_ORIGINS } from '../../../../../iceberg/column-origins.ts';
import type { PlannedColumns } from '../../../../../iceberg/export-table.ts';
import type { Field, FieldType, StructType, TableSchema } from '../../../../../iceberg/table-schema.ts';
import { highestId, isList, isMap, isStruct } from '../../../../../iceberg/table-schema.ts';
import type { Datum, Shape, ShapeField, StructShape } from '../../../../../schemas/row-shape.ts';
import { isWidening, valueTypeOf } from '../../../../../std/column-types.ts';
import type { EncodeTask } from '../../encoder.ts';
import { ColumnNames } from '../column-names.ts';
import { OWN_NAMES, SCHEMA_ID } from '../json-layout.ts';
import { partitionTypeOf } from './partition-time.ts';
import { type PlannedColumn, type PlannedOrigin, StructColumns } from './struct-columns.ts';
import { type Convert, isUnion, rowView, structView, type View, withRecord } from './union-views.ts';

/** How the rows of one shape are written. */
export interface Binding {
  readonly row: View;
  /** By column id, at any depth: the position of its field in the struct's datum. */
  readonly positions: ReadonlyMap<number, number>;
  /** By column id: what turns the field's datum into the column's, if they differ. */
  readonly conversions: ReadonlyMap<number, Convert>;
}

/** One schema, while its fields are matched. */
interface Matching {
  readonly schemaId: number;
  readonly positions: Map<number, number>;
  readonly conversions: Map<number, Convert>;
}

type LayoutTask = Pick<EncodeTask, 'schema' | 'origins' | 'partitionColumn' | 'partitionSpec'>;

export class TypedLayout {
  readonly #task: LayoutTask;
  readonly #schema: TableSchema;
  readonly #byParent: Map<number, PlannedOrigin[]>;
  #lastColumnId: number;
  #isChanged = false;

  constructor(task: LayoutTask) {
    const { typed = [], lastColumnId = highestId(task.schema) } = task.origins ?? NO_ORIGINS;
    this.#task = task;
    this.#schema = structuredClone(task.schema);
    this.#byParent = Map.groupBy(structuredClone([...typed]), ({ parent }) => parent);
    this.#lastColumnId = lastColumnId;
  }

  /** Undefined while the table has all that the bound shapes need. */
  get plan(): PlannedColumns | undefined {
    return this.#isChanged
      ? { schema: this.#schema, lastColumnId: this.#lastColumnId, origins: [...this.#byParent.values()].flat() }
      : undefined;
  }

  /** A field whose column the user dropped is not in the result. */
  bind(shape: StructShape, schemaId: number): Binding {
    const matching: Matching = { schemaId, positions: new Map(), conversions: new Map() };
    const row = rowView(shape, (parent) => this.#originsIn(parent));
    this.#addPartitionColumn(row.fields);
    this.#bindStruct(this.#schema, 0, row.fields, matching);
    return { ...matching, row };
  }

  /** The first schema that has the field gives the column its type. */
  #addPartitionColumn(fields: readonly ShapeField[]): void {
    const { partitionColumn, partitionSpec } = this.#task;
    const field = fields.find(({ name }) => name === partitionColumn);
    if (field === undefined || this.#schema.fields.some(({ name }) => name === field.name)) return;
    // The user has renamed or dropped it.
    if (this.#originsIn(0).some((origin) => origin.field === field.name)) return;
    const type = partitionTypeOf(field.shape, partitionSpec);
    (this.#schema.fields as Field[]).push({ id: ++this.#lastColumnId, name: field.name, required: false, type });
    this.#isChanged = true;
  }

  #bindStruct(struct: StructType, parent: number, fields: readonly ShapeField[], matching: Matching): void {
    const { positions, schemaId } = matching;
    const origins = this.#originsIn(parent);
    const before = JSON.stringify(origins);
    const isOwn = ({ name }: Field): boolean => parent === 0 && (OWN_NAMES.includes(name) || name === SCHEMA_ID.name);
    const partitionColumn = parent === 0 ? this.#task.partitionColumn : undefined;
    const columns = new StructColumns({
      parent,
      columns: struct.fields.filter((column) => !isOwn(column)),
      origins,
      fields,
      schemaId,
      partitionColumn,
    });

    for (const [position, field] of fields.entries()) {
      const { shape, record } = field;
      const free = columns.of(field).filter(({ id }) => !positions.has(id));
      let whole = free.find(({ type, id }) => this.#fit(type, id, shape) === 'whole');
      if (whole === undefined && field.isCopy !== true && !columns.isDropped(field)) {
        whole = { id: ++this.#lastColumnId, name: '', required: false, type: this.#newType(shape) };
        (struct.fields as Field[]).push(whole);
        columns.add(whole, field, typeWord(shape));
      }
      const bound: PlannedColumn[] = free.filter(({ type, id }) => this.#fit(type, id, shape) === 'branch');
      for (const column of whole === undefined ? bound : [whole, ...bound]) {
        positions.set(column.id, position);
        const origin = columns.use(column, field);
        if (record !== undefined) origin.records = withRecord(origin, record);
        column.type = this.#bindType(column.type, column.id, shape, matching);
      }
    }
    columns.assignNames((renamed) => {
      const kept = struct.fields.filter((column) => !renamed.has(column));
      if (parent !== 0) return new ColumnNames(kept.map(({ name }) => name));
      const names = ColumnNames.of({ ...this.#schema, fields: kept }, this.#task.origins);
      if (partitionColumn !== undefined && names.isFree(partitionColumn)) names.take(partitionColumn);
      return names;
    });
    this.#isChanged ||= JSON.stringify(origins) !== before;
  }

  /** Returns the type, which is wider if the shape needs that. */
  #bindType(type: FieldType, id: number, shape: Shape, matching: Matching): FieldType {
    if (isStruct(type)) {
      const { fields, convert } = structView(shape, this.#originsIn(id))!;
      if (convert !== undefined) matching.conversions.set(id, convert);
      this.#bindStruct(type, id, fields, matching);
      return type;
    }
    if (isUnion(shape)) {
      const fitting = shape.fields.map((branch) => this.#fit(type, id, branch.shape) !== undefined);
      matching.conversions.set(
        id,
        (union) => (union as Datum[]).find((datum, at) => fitting[at] && datum !== null) ?? null,
      );
      return shape.fields
        .filter((_, at) => fitting[at])
        .reduce((wider, branch) => this.#bindType(wider, id, branch.shape, matching), type as FieldType);
    }
    if (isList(type) && shape.kind === 'list')
      return { ...type, element: this.#bindType(type.element, type['element-id'], shape.element, matching) };
    if (isMap(type) && shape.kind === 'map')
      return { ...type, value: this.#bindType(type.value, type['value-id'], shape.value, matching) };
    if (shape.kind !== 'value' || !isWidening(type, shape.type)) return type;
    this.#isChanged = true;
    return shape.type;
  }

  /** Whether the column, as it is or widened, holds all values of the shape or those of a union's branch. */
  #fit(type: FieldType, id: number, shape: Shape): 'whole' | 'branch' | undefined {
    if (isStruct(type)) return structView(shape, this.#originsIn(id)) && 'whole';
    switch (shape.kind) {
      case 'value':
        return holds(type, shape.type) || isWidening(type, shape.type) ? 'whole' : undefined;
      case 'struct':
        return isUnion(shape) && shape.fields.some((branch) => this.#fit(type, id, branch.shape))
          ? 'branch'
          : undefined;
      case 'list':
        return isList(type) ? this.#fit(type.element, type['element-id'], shape.element) : undefined;
      case 'map':
        // Iceberg cannot widen the keys of a map.
        return isMap(type) && holds(type.key, shape.key)
          ? this.#fit(type.value, type['value-id'], shape.value)
          : undefined;
    }
  }

  #originsIn(parent: number): PlannedOrigin[] {
    if (!this.#byParent.has(parent)) this.#byParent.set(parent, []);
    return this.#byParent.get(parent)!;
  }

  /** A struct gets its fields when it is bound. */
  #newType(shape: Shape): FieldType {
    switch (shape.kind) {
      case 'value':
        return shape.type;
      case 'struct':
        return { type: 'struct', fields: [] };
      case 'list':
        return {
          type: 'list',
          'element-id': ++this.#lastColumnId,
          'element-required': false,
          element: this.#newType(shape.element),
        };
      case 'map': {
        const ids = { 'key-id': ++this.#lastColumnId, 'value-id': ++this.#lastColumnId };
        return { type: 'map', ...ids, key: shape.key, 'value-required': false, value: this.#newType(shape.value) };
      }
    }
  }
}

function holds(held: FieldType, wanted: string): boolean {
  return valueTypeOf(held) === wanted || isWidening(wanted, held);
}

function typeWord(shape: Shape): string {
  return shape.kind === 'value' ? shape.type.split('(')[0]! : shape.kind;
}
