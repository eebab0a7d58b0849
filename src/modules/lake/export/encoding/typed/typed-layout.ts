/**
 * Maps the fields of schemas to a table's columns, and plans the columns that are missing. The table is the union of
 * the schemas that its records used: a column is added or widened, but never removed, and a field that changes its
 * type in another way gets a sibling such as `amount__string`.
 */

import { NO_ORIGINS } from '../../../../../iceberg/column-origins.ts';
import type { PlannedColumns } from '../../../../../iceberg/export-table.ts';
import type { FieldOrigin } from '../../../../../iceberg/field-origins.ts';
import type { Field, FieldType, StructType, TableSchema } from '../../../../../iceberg/table-schema.ts';
import { highestId, isList, isMap, isStruct } from '../../../../../iceberg/table-schema.ts';
import type { Shape, ShapeField, StructShape } from '../../../../../schemas/row-shape.ts';
import { isWidening, valueTypeOf } from '../../../../../std/column-types.ts';
import { groupBy } from '../../../../../std/group-by.ts';
import type { EncodeTask } from '../../encoder.ts';
import { ColumnNames } from '../column-names.ts';
import { OWN_NAMES, SCHEMA_ID } from '../json-layout.ts';

type Mutable<Type> = { -readonly [Key in keyof Type]: Type[Key] };

/** By column id, at any depth: the position of its field in the shape's struct. */
export type Binding = ReadonlyMap<number, number>;

/** One schema, while its fields are matched. */
interface Matching {
  readonly schemaId: number;
  readonly binding: Map<number, number>;
}

export class TypedLayout {
  readonly #task: Pick<EncodeTask, 'origins' | 'partitionColumn'>;
  readonly #schema: TableSchema;
  readonly #origins: Mutable<FieldOrigin>[];
  readonly #byParent: Map<number, Mutable<FieldOrigin>[]>;
  #lastColumnId: number;
  #isChanged = false;

  constructor(task: Pick<EncodeTask, 'schema' | 'origins' | 'partitionColumn'>) {
    const { typed = [], lastColumnId = highestId(task.schema) } = task.origins ?? NO_ORIGINS;
    this.#task = task;
    this.#schema = structuredClone(task.schema);
    this.#origins = structuredClone([...typed]);
    this.#byParent = groupBy(this.#origins, ({ parent }) => parent);
    this.#lastColumnId = lastColumnId;
  }

  /** Undefined while the table has all that the bound shapes need. */
  get plan(): PlannedColumns | undefined {
    return this.#isChanged
      ? { schema: this.#schema, lastColumnId: this.#lastColumnId, origins: this.#origins }
      : undefined;
  }

  /** A field whose column the user dropped is not in the result. */
  bind(shape: StructShape, schemaId: number): Binding {
    const matching = { schemaId, binding: new Map<number, number>() };
    this.#bindStruct(this.#schema, 0, shape, matching);
    return matching.binding;
  }

  #bindStruct(struct: StructType, parent: number, { fields }: StructShape, matching: Matching): void {
    const { binding, schemaId } = matching;
    const origins = this.#byParent.get(parent) ?? [];
    this.#byParent.set(parent, origins);
    const isOwn = ({ name }: Field): boolean => parent === 0 && (OWN_NAMES.includes(name) || name === SCHEMA_ID.name);
    const columns = new Map(
      struct.fields.filter((column) => !isOwn(column)).map((column) => [column.id, column as Mutable<Field>]),
    );
    const byName = new Map(Array.from(columns.values(), (column) => [column.name, column]));
    const originOf = new Map(origins.map((origin) => [origin.id, origin]));
    const byKey = new Map<string, Mutable<FieldOrigin>[]>();
    for (const origin of origins) for (const key of origin.keys) byKey.set(key, [...(byKey.get(key) ?? []), origin]);
    let names: ColumnNames | undefined;
    const namesIn = (): ColumnNames => {
      names ??=
        parent === 0
          ? ColumnNames.of(this.#schema, this.#task.origins)
          : new ColumnNames(struct.fields.map(({ name }) => name));
      return names;
    };

    /** Those of its keys; else the column of its name, if a user or another message or format made that. */
    const candidatesOf = ({ name, keys }: ShapeField): Mutable<Field>[] => {
      const known = keys.flatMap((key) => byKey.get(key) ?? []);
      const named = byName.get(name);
      const isForeign =
        named !== undefined && !originOf.get(named.id)?.keys.some((key) => scopeOf(key) === scopeOf(keys[0]!));
      return [...known.flatMap(({ id }) => columns.get(id) ?? []), ...(isForeign ? [named] : [])];
    };
    const hasOwnName = (field: ShapeField): boolean =>
      candidatesOf(field).some(({ id }) => originOf.get(id)?.field === field.name);
    // A field keeps its column even if another one names it as an alias.
    const order = [...fields.entries()].sort(
      ([, one], [, other]) => Number(hasOwnName(other)) - Number(hasOwnName(one)),
    );

    for (const [position, field] of order) {
      const candidates = candidatesOf(field).filter(({ id }) => !binding.has(id));
      let column = candidates.find(({ type }) => fits(type, field.shape));
      if (column === undefined) {
        if (field.keys.some((key) => byKey.get(key)?.some(({ id }) => !columns.has(id)))) continue;
        const suffix = candidates.length === 0 ? '' : `__${typeWord(field.shape)}`;
        column = {
          id: ++this.#lastColumnId,
          name: namesIn().take(field.name + suffix),
          required: false,
          type: this.#newType(field.shape),
        };
        (struct.fields as Field[]).push(column);
      }
      binding.set(column.id, position);
      let origin = originOf.get(column.id);
      if (origin === undefined) {
        origin = { id: column.id, parent, keys: [], field: field.name, schemaId };
        for (const list of [origins, this.#origins]) list.push(origin);
      }
      const { keys } = origin;
      const added = field.keys.filter((key, at) => !keys.includes(key) && (at === 0 || !byKey.has(key)));
      origin.keys = [...keys, ...added];
      this.#isChanged ||= added.length > 0;
      if (origin.field !== field.name && schemaId > origin.schemaId)
        this.#rename(column, origin, field, schemaId, namesIn());
      column.type = this.#bindType(column.type, column.id, field.shape, matching);
    }
  }

  /** The newest schema decides, so that old and new records in turn do not rename a column back and forth. */
  #rename(
    column: Mutable<Field>,
    origin: Mutable<FieldOrigin>,
    { name }: ShapeField,
    schemaId: number,
    names: ColumnNames,
  ): void {
    const isShared = new Set(origin.keys.map(scopeOf)).size > 1;
    const isPartitioning = origin.parent === 0 && column.name === this.#task.partitionColumn;
    const isUnedited = column.name === origin.field || column.name.startsWith(`${origin.field}__`);
    const next = name + column.name.slice(origin.field.length);
    if (isUnedited && !isShared && !isPartitioning && names.isFree(next)) column.name = names.take(next);
    Object.assign(origin, { field: name, schemaId });
    this.#isChanged = true;
  }

  /** Returns the type, which is wider if the shape needs that. */
  #bindType(type: FieldType, id: number, shape: Shape, matching: Matching): FieldType {
    if (shape.kind === 'value') {
      if (!isWidening(type, shape.type)) return type;
      this.#isChanged = true;
      return shape.type;
    }
    if (isList(type) && shape.kind === 'list')
      return { ...type, element: this.#bindType(type.element, type['element-id'], shape.element, matching) };
    if (isMap(type) && shape.kind === 'map')
      return { ...type, value: this.#bindType(type.value, type['value-id'], shape.value, matching) };
    this.#bindStruct(type as StructType, id, shape as StructShape, matching);
    return type;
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

/** Whether the column holds the shape's values, as it is or widened. Iceberg cannot widen the keys of a map. */
function fits(type: FieldType, shape: Shape): boolean {
  const holds = (held: FieldType, wanted: string): boolean => valueTypeOf(held) === wanted || isWidening(wanted, held);
  switch (shape.kind) {
    case 'value':
      return holds(type, shape.type) || isWidening(type, shape.type);
    case 'struct':
      return isStruct(type);
    case 'list':
      return isList(type) && fits(type.element, shape.element);
    case 'map':
      return isMap(type) && holds(type.key, shape.key) && fits(type.value, shape.value);
  }
}

/** The message of a Protobuf field, and empty for a name. */
function scopeOf(key: string): string {
  return /^#([\w.]+):\d+$/.exec(key)?.[1] ?? '';
}

function typeWord(shape: Shape): string {
  return shape.kind === 'value' ? shape.type.split('(')[0]! : shape.kind;
}
