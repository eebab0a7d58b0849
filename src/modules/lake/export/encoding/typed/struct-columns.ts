/** Which columns of one struct belong to which field of one schema, and what those columns are called. */
import type { FieldOrigin } from '../../../../../iceberg/field-origins.ts';
import type { Field } from '../../../../../iceberg/table-schema.ts';
import type { ShapeField } from '../../../../../schemas/row-shape.ts';
import type { ColumnNames } from '../column-names.ts';

export type Mutable<Type> = { -readonly [Key in keyof Type]: Type[Key] };
export type PlannedColumn = Mutable<Field>;
export type PlannedOrigin = Mutable<FieldOrigin>;

/** Ends the name of a removed field's column, once another field has taken its name. */
const DISPLACED = '__old';
/** What the export appends to a field's name: a sibling's type, and marks that make the name unique. */
const SUFFIX = /^(?<type>__(?!old)[a-z]+)?(?<mark>(?:__old|_\d+)*)$/;

export interface StructColumnsOptions {
  readonly parent: number;
  readonly columns: readonly PlannedColumn[];
  /** The origins of new columns are added to it. */
  readonly origins: PlannedOrigin[];
  readonly fields: readonly ShapeField[];
  readonly schemaId: number;
  readonly partitionColumn: string | undefined;
}

export class StructColumns {
  readonly #options: StructColumnsOptions;
  readonly #byId: ReadonlyMap<number, PlannedColumn>;
  readonly #byName: ReadonlyMap<string, PlannedColumn>;
  readonly #byKey: ReadonlyMap<string, readonly { readonly origin: PlannedOrigin }[]>;
  readonly #origins: Map<number, PlannedOrigin>;
  readonly #fieldNames: ReadonlySet<string>;
  /** By a field's first key: its column and that column's siblings. */
  readonly #owned = new Map<string, PlannedColumn[]>();
  readonly #claimed = new Set<PlannedColumn>();
  readonly #wantedNames = new Map<PlannedColumn, string>();

  constructor(options: StructColumnsOptions) {
    const { columns, origins, fields } = options;
    this.#options = options;
    this.#byId = new Map(columns.map((column) => [column.id, column]));
    this.#byName = new Map(columns.map((column) => [column.name, column]));
    this.#byKey = Map.groupBy(
      origins.flatMap((origin) => origin.keys.map((key) => ({ key, origin }))),
      ({ key }) => key,
    );
    this.#origins = new Map(origins.map((origin) => [origin.id, origin]));
    this.#fieldNames = new Set(fields.map(({ name }) => name));
    // In this order, a field keeps its column even if another one names it as an alias.
    for (const find of [this.#ownColumns, this.#aliasedColumns, this.#foreignColumn]) {
      for (const field of fields) {
        if (this.#owned.get(field.keys[0]!)?.length) continue;
        const found = find.call(this, field);
        for (const column of found) this.#claimed.add(column);
        this.#owned.set(field.keys[0]!, found);
      }
    }
    for (const field of fields) for (const column of this.of(field)) this.#follow(column, field);
  }

  of({ keys }: ShapeField): readonly PlannedColumn[] {
    return this.#owned.get(keys[0]!)!;
  }

  /** Whether the user has dropped a column of the field. */
  isDropped(field: ShapeField): boolean {
    return this.#withKeys(field.keys).some((origin) => !this.#byId.has(origin.id) && !this.#hasLeft(origin, field));
  }

  /** The column gets its name from {@link assignNames}. A sibling shares the history of the field's first column. */
  add(column: PlannedColumn, field: ShapeField, typeWord: string): void {
    const owned = this.#owned.get(field.keys[0]!)!;
    const first = owned.find((each) => this.#isOnlyFor(each, field));
    if (first !== undefined) this.#addOrigin({ ...this.#origins.get(first.id)!, id: column.id });
    const { field: name } = this.use(column, field);
    this.#wantedNames.set(column, owned.length === 0 ? name : `${name}__${typeWord}`);
    owned.push(column);
  }

  /** Records that the column holds the field. */
  use({ id }: PlannedColumn, { name, keys }: ShapeField): PlannedOrigin {
    const { parent, schemaId } = this.#options;
    const origin = this.#origins.get(id) ?? this.#addOrigin({ id, parent, keys: [], field: name, schemaId });
    const added = keys.filter((key, at) => !origin.keys.includes(key) && (at === 0 || !this.#byKey.has(key)));
    origin.keys = [...origin.keys, ...added];
    return origin;
  }

  /** Renames all columns at once, so that a name that the schema frees can go to another of its fields. */
  assignNames(namesWithout: (columns: ReadonlyMap<Field, unknown>) => ColumnNames): void {
    const wanted = this.#wantedNames;
    if (wanted.size === 0) return;
    const takers = new Map(
      Array.from(wanted.keys(), ({ id }) => this.#origins.get(id)!).map((each) => [each.field, each]),
    );
    for (const column of this.#options.columns) {
      const origin = this.#origins.get(column.id);
      const taker = origin && takers.get(origin.field);
      if (taker === undefined || this.#claimed.has(column) || origin!.schemaId >= taker.schemaId) continue;
      if (isNumbered(taker) && this.#isOnlyFor(column, taker) && suffixOf(column, origin!)?.mark === '')
        wanted.set(column, column.name + DISPLACED);
    }
    const names = namesWithout(wanted);
    for (const [column, name] of wanted) column.name = names.take(name);
  }

  #ownColumns(field: ShapeField): PlannedColumn[] {
    const origins = this.#available(field, field.keys.slice(0, 1));
    if (!isNumbered(field)) return this.#earliest(origins.filter((origin) => this.#nameOf(origin).name === field.name));
    const isNamed = ({ name }: Field): number => Number(name === field.name);
    return origins.map(({ id }) => this.#byId.get(id)!).sort((one, other) => isNamed(other) - isNamed(one));
  }

  #aliasedColumns(field: ShapeField): PlannedColumn[] {
    const origins = this.#available(field, field.keys).filter((origin) => !this.#hasLeft(origin, field));
    const current = origins.filter((origin) => field.keys.includes(this.#nameOf(origin).name));
    return this.#earliest(current.length > 0 ? current : origins);
  }

  /** The column of the field's name, if a user or another message or format made that. */
  #foreignColumn(field: ShapeField): PlannedColumn[] {
    const named = this.#byName.get(field.name);
    return named === undefined || this.#claimed.has(named) || this.#isOnlyFor(named, field) ? [] : [named];
  }

  /** A renamed field stays in a column that cannot be renamed, until the schema gives that name to another field. */
  #available(field: ShapeField, keys: readonly string[]): PlannedOrigin[] {
    return this.#withKeys(keys).filter(({ id }) => {
      const column = this.#byId.get(id);
      if (column === undefined || this.#claimed.has(column)) return false;
      return this.#isOnlyFor(column, field) || column.name === field.name || !this.#fieldNames.has(column.name);
    });
  }

  #withKeys(keys: readonly string[]): PlannedOrigin[] {
    return [...new Set(keys.flatMap((key) => this.#byKey.get(key) ?? []).map(({ origin }) => origin))];
  }

  /** If several fields have had a name in turn, this schema means the first that had not given it up yet. */
  #earliest(origins: readonly PlannedOrigin[]): PlannedColumn[] {
    const names = origins.map((origin) => this.#nameOf(origin));
    const first = names.find(({ until }) => names.every((other) => until <= other.until));
    return origins
      .filter((_, at) => names[at]!.until === first!.until && names[at]!.name === first!.name)
      .map(({ id }) => this.#byId.get(id)!);
  }

  /** The name that the column's field has in this schema, as far as the table knows. */
  #nameOf({ field, former }: FieldOrigin): { readonly name: string; readonly until: number } {
    return former?.find(({ until }) => this.#options.schemaId < until) ?? { name: field, until: Infinity };
  }

  /** Whether the column's field had this field's name only before this schema. */
  #hasLeft(origin: FieldOrigin, field: ShapeField): boolean {
    if (isNumbered(field) || origin.field === field.name || this.#options.schemaId < origin.schemaId) return false;
    return !field.keys.slice(1).some((alias) => origin.keys.includes(alias));
  }

  /** False if the column partitions the table, or if a user or another message or format has a say in its name. */
  #isOnlyFor({ id, name }: Field, { keys }: Pick<ShapeField, 'keys'>): boolean {
    const isUnshared = this.#origins.get(id)?.keys.every((key) => scopeOf(key) === scopeOf(keys[0]!)) === true;
    return isUnshared && name !== this.#options.partitionColumn;
  }

  /** The newest schema decides, so that old and new records in turn do not rename a column back and forth. */
  #follow(column: PlannedColumn, field: ShapeField): void {
    const { schemaId } = this.#options;
    const origin = this.#origins.get(column.id);
    if (origin === undefined || schemaId <= origin.schemaId || !origin.keys.some((key) => field.keys.includes(key)))
      return;
    const isRenamed = origin.field !== field.name;
    const suffix = this.#isOnlyFor(column, field) ? suffixOf(column, origin) : undefined;
    if (suffix !== undefined && (isRenamed || (isNumbered(field) && suffix.mark !== '')))
      this.#wantedNames.set(column, field.name + (suffix.type ?? ''));
    if (isRenamed && !isNumbered(field))
      origin.former = [...(origin.former ?? []), { name: origin.field, until: schemaId }];
    Object.assign(this.use(column, field), { field: field.name, schemaId });
  }

  #addOrigin(origin: PlannedOrigin): PlannedOrigin {
    this.#options.origins.push(origin);
    this.#origins.set(origin.id, origin);
    return origin;
  }
}

/** Undefined if a user has chosen the column's name. */
function suffixOf({ name }: Field, { field }: FieldOrigin): { type?: string; mark?: string } | undefined {
  return name.startsWith(field) ? SUFFIX.exec(name.slice(field.length))?.groups : undefined;
}

/** The message of a Protobuf field, and empty for a name. */
function scopeOf(key: string): string {
  return /^#([\w.]+):\d+$/.exec(key)?.[1] ?? '';
}

function isNumbered({ keys }: Pick<ShapeField, 'keys'>): boolean {
  return scopeOf(keys[0]!) !== '';
}
