import type { ValueType } from '../std/column-types.ts';

export interface StructType {
  readonly type: 'struct';
  readonly fields: readonly Field[];
}

export interface ListType {
  readonly type: 'list';
  readonly 'element-id': number;
  readonly 'element-required': boolean;
  readonly element: FieldType;
}

export interface MapType {
  readonly type: 'map';
  readonly 'key-id': number;
  readonly key: FieldType;
  readonly 'value-id': number;
  readonly 'value-required': boolean;
  readonly value: FieldType;
}

/** Other engines may add further types, such as `uuid`. They are preserved but never written. */
export type FieldType = ValueType | StructType | ListType | MapType | (string & {});

export interface Field {
  readonly id: number;
  readonly name: string;
  readonly required: boolean;
  readonly type: FieldType;
  readonly doc?: string;
}

export interface TableSchema extends StructType {
  readonly 'schema-id': number;
}

export function isStruct(type: FieldType): type is StructType {
  return typeof type === 'object' && type.type === 'struct';
}

export function isList(type: FieldType): type is ListType {
  return typeof type === 'object' && type.type === 'list';
}

export function isMap(type: FieldType): type is MapType {
  return typeof type === 'object' && type.type === 'map';
}

/** A struct's fields, a list's `element`, or a map's `key` and `value`. */
export function childrenOf(type: FieldType): readonly Field[] {
  if (isStruct(type)) return type.fields;
  if (isList(type))
    return [{ id: type['element-id'], name: 'element', required: type['element-required'], type: type.element }];
  if (!isMap(type)) return [];
  return [
    { id: type['key-id'], name: 'key', required: true, type: type.key },
    { id: type['value-id'], name: 'value', required: type['value-required'], type: type.value },
  ];
}

/** The fields and everything inside them. */
export function allFields(fields: readonly Field[]): Field[] {
  return fields.flatMap((field) => [field, ...allFields(childrenOf(field.type))]);
}

/** The largest id in a type; 0 if there is none. */
export function highestId(type: FieldType): number {
  return childrenOf(type).reduce((highest, child) => Math.max(highest, child.id, highestId(child.type)), 0);
}

export function typeName(type: FieldType): string {
  return typeof type === 'string' ? type : type.type;
}

/** The paths of all columns and nested fields, such as `headers.key`. */
export function fieldPaths(fields: readonly Field[], prefix = ''): string[] {
  return fields.flatMap(({ name, type }) => [prefix + name, ...innerPaths(type, `${prefix}${name}.`)]);
}

function innerPaths(type: FieldType, prefix: string): string[] {
  const children = childrenOf(type);
  // The fields of a struct in a list or map can also be addressed without `element` or `value`.
  const last = isStruct(type) ? undefined : children.at(-1)?.type;
  return [
    ...fieldPaths(children, prefix),
    ...(last !== undefined && isStruct(last) ? fieldPaths(last.fields, prefix) : []),
  ];
}
