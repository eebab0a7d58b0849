/**
 * The encoding of a table in the order of its ids. It is kept between checkpoints, so that only the rows that changed
 * are encoded again. A partition can have hundreds of thousands of producers, of which few are active.
 */
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { readInt64 } from '../log/stored-batch.ts';

/** A smaller table is encoded in full, which takes no memory in between. */
const KEPT_ROWS_MIN = 256;
/** A growing table is encoded in steps of this many rows, so that no checkpoint meets all of them at once. */
const GROWTH_ROWS_MAX = 16_384;
const NO_BYTES = new Uint8Array(0);

/** Each row starts with its id as an int64. */
export interface RowFormat<Row> {
  write(writer: ByteWriter, id: number, row: Row): void;
  sizeAt(bytes: Uint8Array, at: number): number;
}

export class EncodedRows<Row> {
  readonly #rows: ReadonlyMap<number, Row>;
  readonly #format: RowFormat<Row>;
  #last: { readonly bytes: Uint8Array; readonly changed: Set<number> } | undefined;
  #encodedCount = 0;

  constructor(rows: ReadonlyMap<number, Row>, format: RowFormat<Row>) {
    this.#rows = rows;
    this.#format = format;
  }

  /** Call whenever a row is added, modified or removed. */
  changed(id: number): void {
    if (this.#rows.size >= this.#encodedCount + GROWTH_ROWS_MAX) this.encode();
    if (this.#last === undefined) return;
    if (this.#last.changed.add(id).size > this.#rows.size) this.#last = undefined;
  }

  /** The result must not be modified. */
  encode(): Uint8Array {
    const old = this.#last?.bytes ?? NO_BYTES;
    const writer = new ByteWriter();
    let at = 0;
    for (const id of new Float64Array(this.#last?.changed ?? this.#rows.keys()).sort()) {
      const from = at;
      while (at < old.length && readInt64(old, at) < id) at += this.#format.sizeAt(old, at);
      if (at > from) writer.raw(old.subarray(from, at));
      if (at < old.length && readInt64(old, at) === id) at += this.#format.sizeAt(old, at);
      const row = this.#rows.get(id);
      if (row !== undefined) this.#format.write(writer, id, row);
    }
    writer.raw(old.subarray(at));
    const bytes = Buffer.concat(writer.finish());
    this.adopt(bytes);
    return bytes;
  }

  /** `bytes` must be the encoding of the current rows. */
  adopt(bytes: Uint8Array): void {
    this.#encodedCount = this.#rows.size;
    this.#last = this.#rows.size < KEPT_ROWS_MIN ? undefined : { bytes, changed: new Set() };
  }
}
