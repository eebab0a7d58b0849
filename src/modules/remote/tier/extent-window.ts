/** Reads the batches of one tiered extent by byte position, fetching chunks on demand. */
import { PartitionDamageError } from '../../../broker/partition/log/partition-damage-error.ts';
import type { BatchStart } from '../../../broker/partition/log/segment-reader.ts';
import {
  BATCH_HEADER_BYTES,
  follows,
  storedBaseOffset,
  storedNextOffset,
  storedSizeBytes,
} from '../../../broker/partition/log/stored-batch.ts';
import type { TieredExtent } from '../../../broker/partition/tier/tiered-extent.ts';
import type { ChunkCache, ChunkPlace } from './chunk-cache.ts';

export interface TieredObject {
  /** The full key in the store. */
  readonly key: string;
  readonly extent: TieredExtent;
  /** Compaction may have removed batches below this offset. */
  readonly gapsTo: number;
}

/** Valid until the next await. */
export interface View {
  readonly bytes: Uint8Array;
  readonly at: number;
  /** The bytes are exactly one batch, in a buffer that is never reused. */
  readonly isWhole: boolean;
}

export class ObjectGoneError extends Error {
  override name = 'ObjectGoneError';
}

const MAGIC_AT = 16;
/** A batch that spans more chunks is fetched in one piece, because the chunks might not fit in the cache together. */
const CHUNKS_JOINED_MAX = 3;

export class ExtentWindow {
  readonly #chunks: ChunkCache;
  readonly #object: TieredObject;
  readonly #chunkBytes: number;
  /** Batches that were fetched in one piece. */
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

  /** Whether the whole range is cached. */
  has(position: number, sizeBytes: number): boolean {
    return this.#placesOf(position, sizeBytes).every((place) => this.#chunks.has(place));
  }

  /** At least `sizeBytes` from `position` on. Rejects with an {@link ObjectGoneError} or the cache's errors. */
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

  /** Reads the batch header at `position`. Rejects with a PartitionDamageError unless it continues from `offset`. */
  async header(position: number, offset: number): Promise<View> {
    if (position + BATCH_HEADER_BYTES > this.endPosition) throw this.damage(position, 'it ends inside a batch');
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

  /**
   * Scans from `from` to the batch that contains `offset`, or to the next one if compaction removed it. Returns the end
   * of the extent if there is none. Rejects like {@link header}.
   */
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

  /** Releases the chunks that a sequential read of this range has finished with. */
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
    if (bytes === undefined) throw new ObjectGoneError(`${place.key} is missing`);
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
