/** The subset of Avro schemas that Iceberg needs, including attributes such as `field-id`. */
export type AvroSchema =
  AvroPrimitive | AvroRecord | AvroArray | AvroMap | AvroFixed | AvroEnum | AvroAnnotated | AvroUnion;

export type AvroPrimitive = 'null' | 'boolean' | 'int' | 'long' | 'float' | 'double' | 'bytes' | 'string';

export type AvroUnion = readonly AvroSchema[];

export interface AvroRecord {
  readonly type: 'record';
  readonly name: string;
  readonly fields: readonly AvroField[];
}

export interface AvroField {
  readonly name: string;
  readonly type: AvroSchema;
  readonly default?: unknown;
  readonly 'field-id': number;
}

export interface AvroArray {
  readonly type: 'array';
  readonly items: AvroSchema;
  readonly 'element-id'?: number;
  readonly logicalType?: string;
}

export interface AvroMap {
  readonly type: 'map';
  readonly values: AvroSchema;
}

export interface AvroFixed {
  readonly type: 'fixed';
  readonly name: string;
  readonly size: number;
}

export interface AvroEnum {
  readonly type: 'enum';
  readonly name: string;
  readonly symbols: readonly string[];
}

/** A primitive with attributes: `{"type": "int", "logicalType": "date"}`. */
export interface AvroAnnotated {
  readonly type: AvroPrimitive;
  readonly logicalType?: string;
}

export function record(name: string, fields: readonly AvroField[]): AvroRecord {
  return { type: 'record', name, fields };
}

export function required(id: number, name: string, type: AvroSchema): AvroField {
  return { name, type, 'field-id': id };
}

/** Undefined in our objects, null in the file. */
export function optional(id: number, name: string, type: AvroSchema): AvroField {
  return { name, type: ['null', type], default: null, 'field-id': id };
}

export function list(elementId: number, items: AvroSchema): AvroArray {
  return { type: 'array', items, 'element-id': elementId };
}

/** Iceberg's form of a map whose keys are not strings: an array of records with a key and a value. */
export function idMap(keyId: number, valueId: number, value: AvroSchema): AvroArray {
  const entry = record(`k${keyId}_v${valueId}`, [required(keyId, 'key', 'int'), required(valueId, 'value', value)]);
  return { type: 'array', items: entry, logicalType: 'map' };
}
