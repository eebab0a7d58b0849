/** Draws versions of a schema in a model that knows which field is which, whatever the fields are called. */
import type { SchemaType } from '../../src/std/schema-source.ts';
import type { SeededRandom } from '../../src/std/seeded-random.ts';

export type Scalar = 'int' | 'long' | 'float' | 'double' | 'string' | 'bytes';

export interface ModelField {
  /** Unique in a chain of versions. In Protobuf it is the field's number. */
  readonly id: number;
  name: string;
  aliases: string[];
  type: ModelType;
}

export interface ModelRecord {
  readonly kind: 'record';
  name: string;
  aliases: string[];
  fields: ModelField[];
  /** The names that its fields can take. They are few, so that they are often reused. */
  pool: string[];
}

export type ModelType =
  | { kind: Scalar }
  | ModelRecord
  | { readonly kind: 'list' | 'map'; type: ModelType }
  | { readonly kind: 'union'; branches: ModelType[] };

/** The messages of a file, or the branches of a union at the top. */
export type Version = ModelRecord[];

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'];
const WIDER: Partial<Record<ModelType['kind'], Scalar>> = { int: 'long', float: 'double', string: 'bytes' };

export class Versions {
  readonly #random: SeededRandom;
  readonly #format: SchemaType;
  /** Whether different records use the same names for their fields. */
  readonly sharesNames: boolean;
  #lastId = 0;

  constructor(random: SeededRandom, format: SchemaType) {
    this.#random = random;
    this.#format = format;
    this.sharesNames = format !== 'PROTOBUF' || random.chance(0.4);
  }

  first(): Version {
    return Array.from({ length: this.#random.pick([1, 1, 1, 2]) }, () => this.#record(0));
  }

  /** The result may be incompatible. */
  after(previous: Version): Version {
    const random = this.#random;
    const next = structuredClone(previous);
    for (const record of next.flatMap(recordsIn)) {
      const before = new Map(record.fields.map(({ id, name }) => [id, name]));
      for (const field of record.fields) if (random.chance(0.6)) field.aliases = [];
      for (let left = random.below(4); left > 0; left--) this.#change(record, before);
    }
    if (random.chance(0.2)) next.push(this.#record(1));
    return random.shuffle(next);
  }

  #change(record: ModelRecord, before: ReadonlyMap<number, string>): void {
    const random = this.#random;
    const isNumbered = this.#format === 'PROTOBUF';
    const [field, other] = [random.pick(record.fields), random.pick(record.fields)];
    // Without numbers, a name of the previous version or of a removed field would mean that field.
    const taken = [...record.fields.map(({ name }) => name), ...(isNumbered ? [] : before.values())];
    const [free] = random.shuffle(record.pool.filter((name) => !taken.includes(name)));
    const holder = 'type' in field.type && random.chance(0.7) ? field.type : field;
    switch (random.pick(['add', 'remove', 'rename', 'rename', 'swap', 'reorder', 'widen', 'branch', 'renameRecord'])) {
      case 'add':
        if (free !== undefined) record.fields.push(this.#field(free, 1));
        break;
      case 'remove':
        if (record.fields.length === 1 || this.#format === 'JSON') break;
        record.fields = record.fields.filter((each) => each !== field);
        if (!isNumbered) record.pool = record.pool.filter((name) => name !== before.get(field.id));
        break;
      case 'rename':
        if (free === undefined || this.#format === 'JSON' || !before.has(field.id)) break;
        Object.assign(field, { name: free, aliases: [before.get(field.id)] });
        break;
      case 'swap':
        if (isNumbered) [field.name, other.name] = [other.name, field.name];
        break;
      case 'reorder':
        record.fields = random.shuffle(record.fields);
        break;
      case 'widen': {
        const type = random.pick(branchesOf(holder.type));
        Object.assign(type, { kind: WIDER[type.kind] ?? type.kind });
        break;
      }
      case 'branch':
        if (!isNumbered) holder.type = this.#withBranch(holder.type);
        break;
      default:
        if (this.#format === 'AVRO')
          Object.assign(record, { name: `R${++this.#lastId}`, aliases: [...record.aliases, record.name] });
    }
  }

  #withBranch(type: ModelType): ModelType {
    const added = this.#random.chance(0.5) ? this.#record(2) : this.#type(2);
    const branches = branchesOf(type);
    const widest = ({ kind }: ModelType): string => WIDER[kind] ?? kind;
    // JSON cannot tell a map from a record.
    const rival = added.kind !== 'record' ? widest(added) : this.#format === 'JSON' ? 'map' : undefined;
    if (branches.some((branch) => widest(branch) === rival)) return type;
    return { kind: 'union', branches: this.#random.shuffle([...branches, added]) };
  }

  #record(depth: number): ModelRecord {
    const id = ++this.#lastId;
    const pool = NAMES.map((name) => (this.sharesNames ? name : name + id));
    const names = this.#random.shuffle(pool).slice(0, this.#random.between(1, 4 - Math.min(depth, 2)));
    return { kind: 'record', name: `R${id}`, aliases: [], pool, fields: names.map((name) => this.#field(name, depth)) };
  }

  #field(name: string, depth: number): ModelField {
    const type = this.#type(depth);
    const isUnion = this.#format !== 'PROTOBUF' && depth < 2 && this.#random.chance(0.1);
    return { id: ++this.#lastId, name, aliases: [], type: isUnion ? this.#withBranch(type) : type };
  }

  #type(depth: number): ModelType {
    const random = this.#random;
    const type =
      depth < 2 && random.chance(0.35)
        ? this.#record(depth + 1)
        : { kind: random.pick<Scalar>(['int', 'int', 'float', 'string']) };
    return depth < 2 && random.chance(0.3) ? { kind: random.pick(['list', 'map'] as const), type } : type;
  }
}

export function branchesOf(type: ModelType): ModelType[] {
  return type.kind === 'union' ? type.branches : [type];
}

export function recordsIn(type: ModelType): ModelRecord[] {
  if (type.kind === 'record') return [type, ...type.fields.flatMap((field) => recordsIn(field.type))];
  return type.kind === 'union' ? type.branches.flatMap(recordsIn) : 'type' in type ? recordsIn(type.type) : [];
}
