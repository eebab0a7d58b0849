/** Reads structs in Thrift's compact protocol, with bounds checks on every length. */
import { ParquetError } from './format.ts';
import { ThriftType } from './thrift-writer.ts';

type ThriftValue = boolean | number | Uint8Array | ThriftStruct | readonly ThriftValue[];

/** Deeper than any struct of Parquet. */
const DEPTH_MAX = 16;

/** Fields by id. The getters throw {@link ParquetError} if a field is missing or has the wrong type. */
export class ThriftStruct {
  readonly #fields: ReadonlyMap<number, ThriftValue>;

  constructor(fields: ReadonlyMap<number, ThriftValue>) {
    this.#fields = fields;
  }

  has(id: number): boolean {
    return this.#fields.has(id);
  }

  bool(id: number): boolean {
    return this.#get(id, (value) => typeof value === 'boolean');
  }

  number(id: number): number {
    return this.#get(id, (value) => typeof value === 'number');
  }

  binary(id: number): Uint8Array {
    return this.#get(id, (value) => value instanceof Uint8Array);
  }

  string(id: number): string {
    const bytes = this.binary(id);
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
  }

  struct(id: number): ThriftStruct {
    return this.#get(id, (value) => value instanceof ThriftStruct);
  }

  structs(id: number): readonly ThriftStruct[] {
    return this.#get(id, (value): value is ThriftStruct[] => {
      return Array.isArray(value) && value.every((item) => item instanceof ThriftStruct);
    });
  }

  #get<Value extends ThriftValue>(id: number, is: (value: ThriftValue) => value is Value): Value {
    const value = this.#fields.get(id);
    if (value === undefined || !is(value))
      throw new ParquetError(`Field ${id} of a struct is missing or has the wrong type`);
    return value;
  }
}

export class ThriftReader {
  readonly #bytes: Uint8Array;
  position: number;

  constructor(bytes: Uint8Array, position = 0) {
    this.#bytes = bytes;
    this.position = position;
  }

  struct(depth = 0): ThriftStruct {
    if (depth > DEPTH_MAX) throw new ParquetError('Structs are nested too deeply');
    const fields = new Map<number, ThriftValue>();
    let id = 0;
    for (let header = this.#byte(); header !== 0; header = this.#byte()) {
      const delta = header >>> 4;
      id = delta === 0 ? this.#zigZag() : id + delta;
      const type = header & 0x0f;
      const value = type === ThriftType.true || type === ThriftType.false ? type === ThriftType.true : undefined;
      fields.set(id, value ?? this.#value(type, depth));
    }
    return new ThriftStruct(fields);
  }

  #value(type: number, depth: number): ThriftValue {
    switch (type) {
      case ThriftType.true:
      case ThriftType.false:
        return this.#byte() === ThriftType.true;
      case ThriftType.i32:
      case ThriftType.i64:
      case 4:
        return this.#zigZag();
      case ThriftType.binary: {
        const length = this.#varint();
        const start = this.position;
        if (length > this.#bytes.length - start) throw new ParquetError('A string extends past the end of the file');
        this.position = start + length;
        return this.#bytes.subarray(start, this.position);
      }
      case ThriftType.list: {
        const header = this.#byte();
        const count = header >>> 4 === 15 ? this.#varint() : header >>> 4;
        if (count > this.#bytes.length - this.position)
          throw new ParquetError(`A list of ${count} elements is truncated`);
        return Array.from({ length: count }, () => this.#value(header & 0x0f, depth + 1));
      }
      case ThriftType.struct:
        return this.struct(depth + 1);
      default:
        throw new ParquetError(`Thrift type ${type} is not supported`);
    }
  }

  #zigZag(): number {
    const value = this.#varint();
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
  }

  #varint(): number {
    let value = 0;
    for (let factor = 1; factor < 2 ** 63; factor *= 0x80) {
      const byte = this.#byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new ParquetError('A number is longer than 64 bits');
  }

  #byte(): number {
    const byte = this.#bytes[this.position++];
    if (byte === undefined) throw new ParquetError('The file is truncated');
    return byte;
  }
}
