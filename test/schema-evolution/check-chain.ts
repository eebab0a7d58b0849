/** Writes records under a chain of compatible versions, and looks for every value in the table's Parquet files. */
import assert from 'node:assert/strict';
import { messageOf } from '../../src/std/message-of.ts';
import type { SchemaType } from '../../src/std/schema-source.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { problemsOf } from '../support/schema-helpers.ts';
import { TypedTable } from '../support/typed-table.ts';
import { FORMATS, UNKNOWN_NUMBER, type Value } from './formats.ts';
import { branchesOf, type ModelField, type ModelType, recordsIn, type Version, Versions } from './versions.ts';

export interface Chain {
  readonly format: SchemaType;
  readonly versions: readonly Version[];
  readonly texts: readonly string[];
  /** Several Protobuf messages use the same columns, and such a column is not renamed. */
  readonly sharesColumns: boolean;
}

interface Written {
  readonly serial: number;
  readonly kind: ModelType['kind'];
  /** Fields, positions in lists, and keys of maps. */
  readonly path: readonly (ModelField | string)[];
}

type Cell = readonly [serial: number, path: readonly string[]];

/** The names of a union's columns, which no field of the model has. */
const BRANCH = /^(?:value|R\d+|int|long|float|double|string|bytes|array|map)(?:__|$)/;

/** Returns the number of values that it has found. */
export async function checkChain(format: SchemaType, seed: number): Promise<number> {
  const random = new SeededRandom(seed);
  const chain = drawChain(format, random);
  try {
    const table = new TypedTable();
    const values = await fill(table, chain, random);
    return compare(chain, values, table.currentRows());
  } catch (cause) {
    throw new Error(`${format}, seed ${seed}: ${messageOf(cause)}\n${chain.texts.join('\n\n')}`, { cause });
  }
}

export function drawChain(format: SchemaType, random: SeededRandom): Chain {
  const source = new Versions(random, format);
  const versions = [source.first()];
  const texts = [FORMATS[format].text(versions[0]!, [])];
  for (const length = random.between(2, 6); versions.length < length;) {
    const next = source.after(versions.at(-1)!);
    const text = FORMATS[format].text(next, versions);
    if (problemsOf(format, text, texts.at(-1)).length > 0) continue;
    versions.push(next);
    texts.push(text);
  }
  return {
    format,
    versions,
    texts,
    sharesColumns: format === 'PROTOBUF' && source.sharesNames && versions.at(-1)!.length > 1,
  };
}

async function fill(table: TypedTable, chain: Chain, random: SeededRandom): Promise<Value[]> {
  const records = drawRecords(
    chain,
    chain.texts.map((text) => table.register(text, chain.format)),
    random,
  );
  for (const pending = records.map(({ bytes }) => bytes); pending.length > 0;) {
    assert.deepEqual(table.write(...pending.splice(0, random.between(1, 10))), []);
    if (random.chance(0.1)) await table.merge();
  }
  return records.map(({ value }) => value);
}

/** Old and new versions write in turn. `ids` has the id of each version. */
export function drawRecords(
  { format, versions }: Chain,
  ids: readonly number[],
  random: SeededRandom,
): { value: Value; bytes: Buffer }[] {
  let lastSerial = 0;
  const draw = (from: ModelType): Value => {
    const type = random.pick(branchesOf(from));
    const parts =
      type.kind === 'record'
        ? type.fields.map((field) => (random.chance(0.15) ? null : draw(field.type)))
        : 'type' in type
          ? Array.from({ length: random.below(3) }, () => draw(type.type))
          : [];
    return {
      type,
      serial: ++lastSerial,
      parts,
      hasUnknown: type.kind === 'record' && format !== 'AVRO' && random.chance(0.1),
    };
  };
  const all = versions.map((version, at) => ({ version, id: ids[at]! }));
  // Only numbers identify a field across a version that the table has not seen yet.
  const order = format === 'PROTOBUF' && random.chance(0.5) ? random.shuffle(all) : all;
  const turns = order.flatMap((each, at) => [
    each,
    random.pick(order.slice(0, at + 1)),
    random.pick(order.slice(0, at + 1)),
  ]);
  return turns.flatMap(({ id, version }) =>
    version.map(draw).map((value) => ({
      value,
      bytes: Buffer.concat([Buffer.of(0, 0, 0, id >> 8, id), FORMATS[format].encode(version, value)]),
    })),
  );
}

/** Returns the number of values that it has found. */
export function compare(chain: Chain, values: readonly Value[], rows: readonly Record<string, unknown>[]): number {
  assert.equal(rows.length, values.length);
  const isNameOf = namesOf(chain);
  /** By field and type: the columns that have had all of its values so far. */
  const homes = new Map<string, string[]>();
  let count = 0;
  for (const [at, { _kafka_rest, ...row }] of rows.entries()) {
    const [cells, rest, written] = [cellsOf(row, []), cellsOf(_kafka_rest, []), writtenOf(values[at]!, [])];
    const stray = [...cells, ...rest].find(([serial]) => !written.some((each) => each.serial === serial));
    assert(stray === undefined, `Row ${at} has a value that its record lacks: ${stray}`);
    for (const { serial, kind, path } of written) {
      count++;
      const name = path.map((step) => (typeof step === 'string' ? step : step.name)).join('.');
      const places = cells.filter(([each]) => each === serial).map(([, place]) => place);
      for (const place of places) {
        const steps = place.filter((step) => !BRANCH.test(step));
        const isRight = steps.length === path.length && path.every((step, depth) => isNameOf(step, steps[depth]!));
        assert(isRight, `A value is under another name: ${name} of row ${at} is in ${place.join('.')}`);
      }
      if (kind === 'record') {
        const isKept = rest.some(([each, place]) => each === serial && restPath(place) === name);
        assert(isKept || places.length > 0, `An unknown field is lost: ${name} of row ${at}`);
        continue;
      }
      assert(places.length > 0, `A value is in no column: ${name} of row ${at}`);
      if (chain.sharesColumns) continue;
      const field = `${path.map((step) => (typeof step === 'string' ? '' : step.id))} ${columnKind(chain, kind)}`;
      const columns = places.map((place) => place.filter((step) => !/^k?\d+$/.test(step)).join('.'));
      const before = homes.get(field) ?? columns;
      homes.set(
        field,
        before.filter((column) => columns.includes(column)),
      );
      assert(
        homes.get(field)!.length > 0,
        `A field has moved: ${name} of row ${at} is in ${columns}, and not in ${before}`,
      );
    }
  }
  return count;
}

/** A column has its field's newest name. Only a removed field, or one that shares columns, may have to give way. */
function namesOf({ versions, sharesColumns }: Chain): (step: ModelField | string, column: string) => boolean {
  const fieldsOf = (version: Version): ModelField[] => version.flatMap(recordsIn).flatMap(({ fields }) => fields);
  const all = versions.flatMap(fieldsOf);
  const current = new Set(fieldsOf(versions.at(-1)!).map(({ id }) => id));
  return (step, column) => {
    if (typeof step === 'string') return step === column;
    const names = all.filter(({ id }) => id === step.id).map(({ name }) => name);
    const [name] = column.split(current.has(step.id) && !sharesColumns ? /__(?!old)/ : '_');
    return sharesColumns ? names.includes(name!) : name === names.at(-1);
  };
}

/** Widening keeps a column, except from JSON's integers to its numbers. */
function columnKind({ format }: Chain, kind: string): string {
  return format === 'JSON' ? kind : kind.replace('int', 'long').replace('float', 'double');
}

function writtenOf({ type, serial, parts, hasUnknown }: Value, path: Written['path']): Written[] {
  const { kind } = type;
  if (kind !== 'record' && kind !== 'list' && kind !== 'map') return [{ serial, kind, path }];
  const stepAt = (at: number): ModelField | string =>
    type.kind === 'record' ? type.fields[at]! : kind === 'map' ? `k${at}` : `${at}`;
  return [
    ...parts.flatMap((part, at) => (part === null ? [] : writtenOf(part, [...path, stepAt(at)]))),
    ...(hasUnknown ? [{ serial, kind, path: [...path, `${UNKNOWN_NUMBER}`] }] : []),
  ];
}

/** It also looks inside JSON text. */
function cellsOf(cell: unknown, path: readonly string[]): Cell[] {
  if (cell === null || cell === undefined) return [];
  if (typeof cell === 'string') return cellsOf(JSON.parse(cell), path);
  if (typeof cell !== 'object') return [[Number(cell), path]];
  return Object.entries(cell).flatMap(([step, inner]) => cellsOf(inner, [...path, step]));
}

function restPath(place: readonly string[]): string {
  return place[0] === '@unknown' ? place[1]!.replaceAll('[', '.').replaceAll(']', '') : place.join('.');
}
