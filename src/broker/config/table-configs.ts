/** The topic configs that name and shape an Iceberg table. */
import { PRECISION_MAX, valueTypeOf } from '../../std/column-types.ts';
import { type DeclaredColumn, EPOCH_SCALES, type PartitionSpec, type TableSettings } from '../../std/table-settings.ts';
import { boolean, type ConfigDefinition, oneOf, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

type Partitioning = Pick<TableSettings, 'partitionSpec' | 'partitionField'>;

const DECLARED_MAX = 500;
/** A name with a space, comma or parenthesis needs quotes. So does one with a dot, which is not a path. */
const NAME = '(?:"(?<quoted>[^"]{1,255})"|(?<bare>[^\\s,.()"`\']{1,255}))';
const DECLARATION = new RegExp(`^${NAME}\\s+(?<type>\\w+(?:\\([^)]*\\))?)(?:\\s+(?<unit>\\w+))?\\s*(?:,\\s*|$)`);
const SPEC = new RegExp(`^(?<unit>year|month|day|hour)\\(${NAME}\\)$`);

export const MODE: ConfigDefinition<TableSettings['mode']> = oneOf({
  words: ['raw', 'json', 'schema'],
  default: 'raw',
  documentation:
    "Row layout: the raw key, value and headers; the fields of a JSON value as columns; or the fields of the value's registered schema. Takes effect when the table is created.",
});

export const SCHEMA_SUBJECT: ConfigDefinition<string | undefined> = text({
  default: '',
  allowed: 'the name of a subject',
  documentation: 'With iceberg.mode=schema, this subject reads the values that do not name a schema.',
  parse: (value) => value.trim() || undefined,
});

export const SCHEMA_VERSION: ConfigDefinition<number | undefined> = text({
  default: '',
  allowed: 'the number of a version',
  documentation:
    'The version of iceberg.schema.subject that wrote the values. Without it, Avro that two versions read differently is rejected, and the other formats use the latest version.',
  parse: (value) => Number(matching(/^[1-9]\d{0,8}$/, value)) || undefined,
});

export function messageName(part: 'keys' | 'values'): ConfigDefinition<string | undefined> {
  return text({
    default: '',
    allowed: 'the name of a Protobuf message, with or without its package',
    documentation: `The message of Protobuf ${part} that have no message indexes. The command line and the console use it too.`,
    parse: (value) => matching(/^[A-Za-z_][\w.]*$/, value),
  });
}

export const KEY_DECODE: ConfigDefinition<boolean> = boolean({
  default: false,
  documentation: 'With iceberg.mode=schema, decodes each key with its schema into the column _kafka_key_fields.',
});

export const DEBEZIUM_TYPES: ConfigDefinition<'auto' | 'true' | 'false'> = oneOf({
  words: ['auto', 'true', 'false'],
  default: 'auto',
  documentation:
    "With iceberg.mode=schema, converts all of Debezium's times and decimals in Avro. With auto a new table does, and an existing one stays as it is.",
});

export const COLUMNS: ConfigDefinition<readonly DeclaredColumn[]> = text({
  default: '',
  allowed: `FIELD TYPE, ... with the types boolean, int, long, float, double, decimal(PRECISION,SCALE) of up to ${PRECISION_MAX} digits, string, date, timestamp and timestamptz. The last two may be followed by seconds, millis, micros or nanos`,
  documentation:
    'Column types for top-level JSON fields, such as `price decimal(18,8), at timestamptz`. The types of other fields are inferred.',
  parse: parseColumns,
});

export const PARTITION_SPEC: ConfigDefinition<Partitioning> = text({
  default: 'day(timestamp)',
  allowed:
    'none, or hour, month, year or day of timestamp or of a top-level field of the value, as in day(timestamp) and hour(created_at)',
  documentation:
    'Partitioning of new files. `timestamp` is the timestamp of the record, and `"timestamp"` a field of that name.',
  parse: parsePartitioning,
});

export const TABLE: ConfigDefinition<TableSettings['table']> = text({
  default: '',
  allowed: 'NAME or NAMESPACE.NAME, made of letters, digits, _ and -',
  documentation: "The table that the topic is exported to. By default it has the topic's name, in iceberg.namespace.",
  parse: parseTable,
});

/** A field that partitions the table is a `timestamptz`, unless it is declared otherwise. */
export function tableLayout(
  partitioning: Partitioning,
  columns: readonly DeclaredColumn[],
): Partitioning & Pick<TableSettings, 'declared'> {
  const field = partitioning.partitionField;
  const isImplied = field !== undefined && !columns.some((column) => column.field === field);
  return { ...partitioning, declared: isImplied ? [...columns, { field, type: 'timestamptz', isImplied }] : columns };
}

/** Why the configs contradict each other, if they do. */
export function tableLayoutFlaw({
  mode,
  declared = [],
  partitionSpec,
  partitionField,
}: TableSettings): string | undefined {
  if (mode === 'schema' && declared.some(({ field }) => field !== partitionField)) {
    return 'With iceberg.mode=schema the schemas give the types, so iceberg.columns can declare only the field of iceberg.partition.spec';
  }
  if (mode === 'raw' && declared.length > 0) {
    return `Config ${partitionField === undefined ? 'iceberg.columns' : 'iceberg.partition.spec'} names a field of the value: set iceberg.mode=json or schema`;
  }
  const type = declared.find(({ field }) => field === partitionField)?.type ?? 'timestamptz';
  if (type.startsWith('timestamp') || (type === 'date' && partitionSpec !== 'hour')) return undefined;
  return `Config iceberg.partition.spec cannot take the ${partitionSpec} of ${partitionField}, whose type is ${type}: declare it as timestamptz in iceberg.columns`;
}

/** Undefined for an empty value. */
function matching(pattern: RegExp, value: string): string | undefined {
  if (value.trim() === '') return undefined;
  if (!pattern.test(value.trim())) throw new RefusedConfigError('The value is not recognized');
  return value.trim();
}

function parseColumns(value: string): readonly DeclaredColumn[] {
  const columns = new Map<string, DeclaredColumn>();
  for (let rest = value.trim(); rest !== '';) {
    const match = DECLARATION.exec(rest);
    if (match === null)
      throw new RefusedConfigError(`Expected a top-level field and its type at "${rest.slice(0, 40)}"`);
    const { quoted, bare, type, unit } = match.groups!;
    const field = quoted ?? bare!;
    if (columns.has(field)) throw new RefusedConfigError(`Field ${field} is declared twice`);
    columns.set(field, declare(field, type!.toLowerCase(), unit?.toLowerCase()));
    if (columns.size > DECLARED_MAX) throw new RefusedConfigError(`At most ${DECLARED_MAX} fields can be declared`);
    rest = rest.slice(match[0].length);
  }
  return [...columns.values()];
}

function declare(field: string, typeName: string, unit: string | undefined): DeclaredColumn {
  const type = valueTypeOf(typeName);
  if (type === undefined || type === 'binary')
    throw new RefusedConfigError(`Field ${field} cannot have type ${typeName}`);
  if (unit === undefined) return { field, type };
  if (type.startsWith('timestamp') && Object.hasOwn(EPOCH_SCALES, unit))
    return { field, type, unit: unit as DeclaredColumn['unit'] };
  throw new RefusedConfigError(`"${unit}" cannot follow the type of field ${field}`);
}

function parsePartitioning(value: string): Partitioning {
  if (value.trim() === 'none') return { partitionSpec: 'none' };
  const { unit, quoted, bare } = SPEC.exec(value.trim())?.groups ?? {};
  if (unit === undefined) throw new RefusedConfigError('The value is not recognized');
  if (bare === '_kafka_timestamp') throw new RefusedConfigError(`For the record's timestamp, write ${unit}(timestamp)`);
  return { partitionSpec: unit as PartitionSpec, partitionField: bare === 'timestamp' ? undefined : (quoted ?? bare) };
}

function parseTable(value: string): TableSettings['table'] {
  if (value.trim() === '') return undefined;
  const path = value.trim().split('.');
  if (!path.every((part) => /^[\w-]{1,200}$/.test(part))) throw new RefusedConfigError('The name is not valid');
  if (/__(rejects|superseded)$/i.test(path.at(-1)!)) {
    throw new RefusedConfigError('Names that end in __rejects or __superseded are reserved');
  }
  return path;
}
