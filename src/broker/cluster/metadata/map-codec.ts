/**
 * Stores a large map as a list that is sorted by key, so that all brokers write the same bytes. Decoding or encoding
 * 100,000 entries at once can block a broker until it loses its leaderships. So a map is decoded in steps after it is
 * read, and keeps its bytes.
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { finishNow, forEachInSteps, ITEMS_PER_STEP, type Steps, sortInSteps } from '../../../std/steps.ts';
import { PersistentMap } from './persistent-map.ts';

export interface ValueFormat<Value> {
  keyOf(value: Value): string;
  write(writer: ByteWriter, value: Value): void;
  read(reader: ByteReader): Value;
  /** Moves as far as `read`, but allocates nothing. */
  skip(reader: ByteReader): void;
}

export class MapCodec<Value> {
  readonly #format: ValueFormat<Value>;
  readonly #encoded = new WeakMap<PersistentMap<string, Value>, Uint8Array>();

  constructor(format: ValueFormat<Value>) {
    this.#format = format;
  }

  read(reader: ByteReader): PersistentMap<string, Value> {
    const from = reader.position;
    for (let left = reader.uvarint(); left > 0; left--) this.#format.skip(reader);
    // A copy, because the reader's memory may be reused.
    const bytes = Buffer.from(reader.bytes.subarray(from, reader.position));
    const map = PersistentMap.deferred(this.#decode(bytes));
    this.#encoded.set(map, bytes);
    return map;
  }

  write(writer: ByteWriter, map: PersistentMap<string, Value>): void {
    writer.raw(finishNow(this.encode(map)));
  }

  /** Afterwards, {@link write} costs nothing for this map. */
  *encode(map: PersistentMap<string, Value>): Steps<Uint8Array> {
    const known = this.#encoded.get(map);
    if (known !== undefined) return known;
    yield* map.load();
    const entries: [string, Value][] = [];
    yield* forEachInSteps(map, (entry) => entries.push(entry));
    const sorted = yield* sortInSteps(entries, (one, other) => (one[0] < other[0] ? -1 : 1));
    const writer = new ByteWriter();
    writer.uvarint(sorted.length);
    yield* forEachInSteps(sorted, ([, value]) => this.#format.write(writer, value));
    const bytes = Buffer.concat(writer.finish());
    this.#encoded.set(map, bytes);
    return bytes;
  }

  *#decode(bytes: Uint8Array): Steps<PersistentMap<string, Value>> {
    const reader = new ByteReader(bytes);
    const draft = PersistentMap.empty<string, Value>().draft();
    for (let done = 1, count = reader.uvarint(); done <= count; done++) {
      const value = this.#format.read(reader);
      draft.set(this.#format.keyOf(value), value);
      if (done % ITEMS_PER_STEP === 0) yield;
    }
    return draft.finish();
  }
}
