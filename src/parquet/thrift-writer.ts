/** Writes Thrift's compact protocol, for footers and page headers. Fields must be written in ascending id order. */
export const ThriftType = { true: 1, false: 2, i32: 5, i64: 6, binary: 8, list: 9, struct: 12 } as const;

const BYTES_FIRST = 128;

export class ThriftWriter {
  #bytes = Buffer.allocUnsafe(BYTES_FIRST);
  #length = 0;
  /** Id of the last field of the struct that is being written. */
  #field = 0;

  /** Encodes one struct with the fields that `write` adds. */
  static encode(write: (writer: ThriftWriter) => void): Uint8Array {
    const writer = new ThriftWriter();
    write(writer);
    writer.#byte(0);
    return writer.#bytes.subarray(0, writer.#length);
  }

  bool(id: number, value: boolean): void {
    this.#header(id, value ? ThriftType.true : ThriftType.false);
  }

  i32(id: number, value: number): void {
    this.#header(id, ThriftType.i32);
    this.#zigZag(value);
  }

  /** Any safe integer. */
  i64(id: number, value: number): void {
    this.#header(id, ThriftType.i64);
    this.#zigZag(value);
  }

  binary(id: number, value: Uint8Array | string): void {
    this.#header(id, ThriftType.binary);
    this.#binary(value);
  }

  struct(id: number, write: () => void): void {
    this.#header(id, ThriftType.struct);
    this.#struct(write);
  }

  structs<Item>(id: number, items: readonly Item[], write: (item: Item, index: number) => void): void {
    this.#list(id, ThriftType.struct, items.length);
    items.forEach((item, index) => {
      this.#struct(() => write(item, index));
    });
  }

  i32s(id: number, values: readonly number[]): void {
    this.#list(id, ThriftType.i32, values.length);
    for (const value of values) this.#zigZag(value);
  }

  strings(id: number, values: readonly string[]): void {
    this.#list(id, ThriftType.binary, values.length);
    for (const value of values) this.#binary(value);
  }

  #struct(write: () => void): void {
    const outer = this.#field;
    this.#field = 0;
    write();
    this.#byte(0);
    this.#field = outer;
  }

  #list(id: number, type: number, count: number): void {
    this.#header(id, ThriftType.list);
    if (count < 15) {
      this.#byte((count << 4) | type);
      return;
    }
    this.#byte(0xf0 | type);
    this.#varint(count);
  }

  #header(id: number, type: number): void {
    const delta = id - this.#field;
    this.#field = id;
    this.#byte((delta << 4) | type);
  }

  #binary(value: Uint8Array | string): void {
    const bytes = typeof value === 'string' ? Buffer.from(value) : value;
    this.#varint(bytes.length);
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  #zigZag(value: number): void {
    this.#varint(value >= 0 ? value * 2 : -value * 2 - 1);
  }

  #varint(value: number): void {
    for (; value >= 0x80; value = Math.floor(value / 0x80)) this.#byte((value % 0x80) | 0x80);
    this.#byte(value);
  }

  #byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
  }

  #reserve(length: number): void {
    if (this.#length + length <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.#bytes.length * 2, this.#length + length));
    larger.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = larger;
  }
}
