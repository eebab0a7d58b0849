/** The batches of one tiered extent at their positions, as far as somebody looks at them. */
import { PartitionDamageError } from '../../../broker/partition/log/partition-damage-error.ts';
import { type BatchStart, follows } from '../../../broker/partition/log/segment-reader.ts';
import {
  BATCH_HEADER_BYTES,
  storedBaseOffset,
  storedNextOffset,
  storedSizeBytes,
} from '../../../broker/partition/log/stored-batch.ts';
import type { TieredExtent } from '../../../broker/partition/tier/tiered-extent.ts';
import type { ChunkCache, ChunkPlace } from './chunk-cache.ts';

export interface TieredObject {
  /** In the store. */
  readonly key: string;
  readonly extent: TieredExtent;
  /** Up to here compaction may have removed batches. */
  readonly gapsTo: number;
}

/** Holds until something else is awaited. */
export interface View {
  readonly bytes: Uint8Array;
  readonly at: number;
  /** The bytes are one batch, which nobody changes any more. */
  readonly isWhole: boolean;
}

/** Somebody removed the object. */
export class ObjectGoneError extends Error {
  override name = 'ObjectGoneError';
}

const MAGIC_AT = 16;
/** A batch that is in more chunks is fetched as a whole: they might not find room together. */
const CHUNKS_JOINED_MAX = 3;

export class ExtentWindow {
  readonly #chunks: ChunkCache;
  readonly #object: TieredObject;
  readonly #chunkBytes: number;
  /** Batches that were fetched as a whole. */
  readonly #wholes: ChunkPlace[] = [];

  constructor(chunks: ChunkCache, object: TieredObject, chunkBytes: number) {
    this.#chunks = chunks;
    this.#object = object;
    this.#chunkBytes = chunkBytes;
  }

  get endPosition(): number {
    return this.#object.extent.sizeBytes;
  }

  get gapsTo(): number {
    return this.#object.gapsTo;
  }

  /** The chunk with the byte at `position`. */
  placeOf(position: number): ChunkPlace {
    const from = position - (position % this.#chunkBytes);
    return { key: this.#object.key, from, to: Math.min(from + this.#chunkBytes, this.endPosition) };
  }

  /** Whether {@link view} needs to wait for nothing. */
  has(position: number, sizeBytes: number): boolean {
    return this.#placesOf(position, sizeBytes).every((place) => this.#chunks.has(place));
  }

  /** At least `sizeBytes` from `position` on. Rejects with an {@link ObjectGoneError}, and as the cache does. */
  async view(position: number, sizeBytes: number): Promise<View> {
    const places = this.#placesOf(position, sizeBytes);
    const first = places[0]!;
    const isWhole = first.to - first.from > this.#chunkBytes;
    if (isWhole) this.#wholes.push(first);
    if (places.length === 1) return { bytes: await this.#get(first), at: position - first.from, isWhole };
    for (const place of places) this.#chunks.prepare(place);
    const joined = Buffer.allocUnsafeSlow(sizeBytes);
    for (const place of places) {
      const bytes = await this.#get(place);
      const from = Math.max(0, position - place.from);
      joined.set(bytes.subarray(from, position + sizeBytes - place.from), place.from + from - position);
    }
    return { bytes: joined, at: 0, isWhole: true };
  }

  /** The header of the batch at `position`, which must follow on `offset`. Rejects as {@link view}, and with a PartitionDamageError. */
  async header(position: number, offset: number): Promise<View> {
    if (position + BATCH_HEADER_BYTES > this.endPosition) throw this.damage(position, 'it ends inside of a batch');
    const header = await this.view(position, BATCH_HEADER_BYTES);
    const { bytes, at } = header;
    const sizeBytes = storedSizeBytes(bytes, at);
    if (bytes[at + MAGIC_AT] !== 2) throw this.damage(position, `magic is ${bytes[at + MAGIC_AT]}`);
    if (sizeBytes < BATCH_HEADER_BYTES || position + sizeBytes > this.endPosition) {
      throw this.damage(position, `batch length ${sizeBytes} does not fit`);
    }
    const baseOffset = storedBaseOffset(bytes, at);
    if (!follows(baseOffset, { offset, gapsTo: this.gapsTo })) {
      throw this.damage(position, `base offset is ${baseOffset} instead of ${offset}`);
    }
    return header;
  }

  /** The batch that contains `offset`, or the next one if compaction removed it, from an earlier one on; the end if there is none. Rejects as {@link header}. */
  async find(offset: number, from: BatchStart): Promise<BatchStart> {
    let { position, baseOffset } = from;
    for (;;) {
      if (position === this.endPosition && offset < this.gapsTo) {
        return { position, baseOffset: this.#object.extent.next };
      }
      const { bytes, at } = await this.header(position, baseOffset);
      const next = storedNextOffset(bytes, at);
      if (next > offset) return { position, baseOffset: storedBaseOffset(bytes, at) };
      position += storedSizeBytes(bytes, at);
      baseOffset = next;
    }
  }

  /** Bytes from one position to another were read, in this order. */
  didRead(from: number, to: number): void {
    for (const place of this.#wholes.splice(0)) if (place.to <= to) this.#chunks.didRead(place);
    for (let place = this.placeOf(from); place.to <= to; place = this.placeOf(place.to)) {
      this.#chunks.didRead(place);
      if (place.to === this.endPosition) return;
    }
  }

  damage(position: number, flaw: string): PartitionDamageError {
    return new PartitionDamageError(this.#object.key, `at position ${position}, ${flaw}`);
  }

  async #get(place: ChunkPlace): Promise<Uint8Array> {
    const bytes = await this.#chunks.get(place);
    if (bytes === undefined) throw new ObjectGoneError(`${place.key} is gone`);
    return bytes;
  }

  #placesOf(position: number, sizeBytes: number): ChunkPlace[] {
    const end = position + sizeBytes;
    const places = [this.placeOf(position)];
    if (end - places[0]!.from > CHUNKS_JOINED_MAX * this.#chunkBytes) {
      return [{ key: this.#object.key, from: position, to: end }];
    }
    for (let { to } = places[0]!; to < end; to = places.at(-1)!.to) places.push(this.placeOf(to));
    return places;
  }
}
