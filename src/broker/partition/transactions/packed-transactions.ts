/**
 * A compact block of aborted transactions, with the same format in memory, in checkpoints and in the log:
 *
 *     block = smallest first offset int64 | largest last offset int64 | length int32 | rows
 *     row   = varints: producer id | last offset − previous row's last offset | last offset − first offset
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';

/** The producer's transactional records in [firstOffset, lastOffset] are aborted. */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
  /** The marker's offset. */
  readonly lastOffset: number;
}

/** Whether the span has an offset in [from, to). */
export function overlaps(span: Omit<AbortedTransaction, 'producerId'>, from: number, to: number): boolean {
  return span.lastOffset >= from && span.firstOffset < to;
}

/** A safe integer has 53 bits. */
const VARINT_BYTES_MAX = 8;

export class PackedTransactions {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly #bytes: Uint8Array;

  private constructor(firstOffset: number, lastOffset: number, bytes: Uint8Array) {
    this.firstOffset = firstOffset;
    this.lastOffset = lastOffset;
    this.#bytes = bytes;
  }

  /** `transactions` must be non-empty and ordered by last offset. */
  static of(transactions: readonly AbortedTransaction[]): PackedTransactions {
    const bytes = new Uint8Array(transactions.length * 3 * VARINT_BYTES_MAX);
    let at = 0;
    let firstOffset = Number.POSITIVE_INFINITY;
    let lastOffset = 0;
    for (const transaction of transactions) {
      at = writeVarint(bytes, at, transaction.producerId);
      at = writeVarint(bytes, at, transaction.lastOffset - lastOffset);
      at = writeVarint(bytes, at, transaction.lastOffset - transaction.firstOffset);
      firstOffset = Math.min(firstOffset, transaction.firstOffset);
      lastOffset = transaction.lastOffset;
    }
    return new PackedTransactions(firstOffset, lastOffset, bytes.slice(0, at));
  }

  unpack(): AbortedTransaction[] {
    const transactions: AbortedTransaction[] = [];
    const bytes = this.#bytes;
    let at = 0;
    const next = (): number => {
      let value = 0;
      for (let scale = 1; ; scale *= 0x80) {
        const byte = bytes[at++]!;
        value += (byte & 0x7f) * scale;
        if (byte < 0x80) return value;
      }
    };
    for (let lastOffset = 0; at < bytes.length;) {
      const producerId = next();
      lastOffset += next();
      transactions.push({ producerId, firstOffset: lastOffset - next(), lastOffset });
    }
    return transactions;
  }

  encode(writer: ByteWriter): void {
    writer.int64(this.firstOffset);
    writer.int64(this.lastOffset);
    writer.int32(this.#bytes.length);
    writer.raw(this.#bytes);
  }

  static decode(reader: ByteReader): PackedTransactions {
    const firstOffset = reader.int64();
    const lastOffset = reader.int64();
    // Copy, because a view would keep the whole checkpoint in memory.
    return new PackedTransactions(firstOffset, lastOffset, new Uint8Array(reader.view(reader.int32())));
  }
}

function writeVarint(to: Uint8Array, at: number, value: number): number {
  assert(value >= 0, 'Aborted transactions must be ordered by last offset');
  let left = value;
  for (; left >= 0x80; left = Math.floor(left / 0x80)) to[at++] = (left % 0x80) | 0x80;
  to[at] = left;
  return at + 1;
}
