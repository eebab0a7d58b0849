/**
 * An Avro type can be alone in one version and a branch of a union in another. A view presents it in the form that the
 * table has already, so that its values stay in their columns.
 */
import type { FieldOrigin } from '../../../../../iceberg/field-origins.ts';
import {
  branchField,
  type Datum,
  type Shape,
  type ShapeField,
  type StructShape,
} from '../../../../../schemas/row-shape.ts';

/** It is not called for null. */
export type Convert = (datum: Datum) => Datum;

export interface View {
  readonly fields: readonly ShapeField[];
  /** Undefined if the datums stay as they are. */
  readonly convert?: Convert;
}

type Origins = readonly FieldOrigin[];

/** `origins` are those of the struct column's fields. Undefined if the column has no place for the shape. */
export function structView(shape: Shape, origins: Origins): View | undefined {
  if (isUnion(shape)) return unionView(shape, origins);
  if (isOnlyBranch(shape, origins)) return { fields: [branchField(shape)], convert: (datum) => [datum] };
  return shape.kind === 'struct' ? shape : undefined;
}

/** A row of a union has the field `value`, with only the branch that the row uses. */
export function rowView({ fields }: StructShape, originsIn: (parent: number) => Origins): View {
  const top = originsIn(0);
  const branches = top
    .filter(({ keys, records }) => keys.includes('value') && !records)
    .flatMap(({ id }) => originsIn(id));
  const [first] = fields as [ShapeField];
  if (first.record !== undefined) {
    const own = fields.filter(({ record }) => record === first.record);
    const record: Shape = { kind: 'struct', fields: own, names: first.record };
    if (holdsFields(record, top) || !hasBranch(record, branches)) return { fields };
    const union: Shape = { kind: 'struct', isUnion: true, fields: [branchField(record)] };
    return {
      fields: [{ name: 'value', keys: ['value'], shape: union }, ...fields.slice(own.length)],
      convert: (row) => [[row], ...(row as Datum[]).slice(own.length)],
    };
  }
  const record = isUnion(first.shape) ? first.shape.fields[0]!.shape : undefined;
  if (record?.kind !== 'struct' || !holdsFields(record, top)) return { fields };
  // Where several records share the top level, only `value` tells which of them a row has.
  const isAlone =
    isKnownIn(record, top) && top.every(({ records = [] }) => records.every((each) => overlap(each, record.names!)));
  const from = isAlone && !hasBranch(record, branches) ? 1 : 0;
  return {
    fields: [...record.fields, ...fields.slice(from)],
    convert: (row) => [
      ...((row as Datum[][][])[0]?.[0] ?? record.fields.map(() => null)),
      ...(row as Datum[]).slice(from),
    ],
  };
}

/** The origin's records, including the one with these names. */
export function withRecord({ records = [] }: FieldOrigin, names: readonly string[]): readonly (readonly string[])[] {
  const at = records.findIndex((each) => overlap(each, names));
  return at === -1 ? [...records, names] : records.with(at, [...new Set([...records[at]!, ...names])]);
}

export function isUnion(shape: Shape): shape is StructShape & { readonly isUnion: true } {
  return shape.kind === 'struct' && shape.isUnion === true;
}

/** The fields of the record that the column was made for stay where they are, and the other branches join them. */
function unionView({ fields }: StructShape, origins: Origins): View {
  const known = fields.findIndex(({ shape }) => isKnownIn(shape, origins));
  const at = known === -1 ? mostAlike(fields, origins) : known;
  if (at === -1) return { fields };
  const record = fields[at]!.shape as StructShape;
  const isCopied = known === -1 || hasBranch(record, origins);
  const isKept = (_: unknown, position: number): boolean => isCopied || position !== at;
  const nulls = record.fields.map(() => null);
  return {
    fields: [...record.fields, ...fields.filter(isKept)],
    convert: (union) => [...((union as Datum[][])[at] ?? nulls), ...(union as Datum[]).filter(isKept)],
  };
}

/** For columns that do not name their record. The branch keeps its own column, so this only chooses a copy. */
function mostAlike(branches: readonly ShapeField[], origins: Origins): number {
  const unnamed = origins.filter((origin) => !branches.some(({ shape }) => hasBranch(shape, [origin])));
  const counts = branches.map(({ shape }) => commonFields(shape, unnamed));
  return counts.findIndex(
    (count, at) => count > 0 && counts.every((other, position) => position === at || other < count),
  );
}

function isOnlyBranch(shape: Shape, origins: Origins): boolean {
  return hasBranch(shape, origins) && !holdsFields(shape, origins);
}

function holdsFields(shape: Shape, origins: Origins): boolean {
  return (
    isKnownIn(shape, origins) ||
    commonFields(
      shape,
      origins.filter(({ field }) => field !== 'value'),
    ) > 0
  );
}

function isKnownIn({ kind, names = [] }: Shape, origins: Origins): boolean {
  return kind === 'struct' && origins.some(({ records }) => records?.some((each) => overlap(each, names)));
}

function commonFields(shape: Shape, origins: Origins): number {
  const unnamed = new Set(origins.flatMap(({ keys, records }) => (records === undefined ? keys : [])));
  return shape.kind === 'struct' ? shape.fields.filter(({ keys }) => keys.some((key) => unnamed.has(key))).length : 0;
}

function overlap(names: readonly string[], others: readonly string[]): boolean {
  return names.some((name) => others.includes(name));
}

function hasBranch({ names = [] }: Shape, origins: Origins): boolean {
  return origins.some(({ keys, records }) => records === undefined && overlap(keys, names));
}
