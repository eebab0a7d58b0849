/** Reads the batches of one tiered extent by byte position, fetching chunks on demand. */
import { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import type { BatchStart } from '../../broker/partition/log/segment-reader.ts';
import {
  BATCH_HEADER_BYTES,
  follows,
  storedBaseOffset,
  storedNextOffset,
  storedSizeBytes,
} from '../../broker/partition/log/stored-batch.ts';
import type { TieredExtent } from '../../broker/partition/tier/tiered-extent.ts';
import type { ChunkCache, Span } from './chunk-cache.ts';

export interface TieredObject {
  /** The full key in the store. */
  readonly key: string;
  readonly extent: TieredExtent;
  /** Compaction may have removed batches below this offset. */
  readonly gapsTo: number;
  /** See {@link Span.isLookup}. */
  readonly isLookup?: boolean;
}

/** Valid until the next await. */
export interface View {
  readonly bytes: Uint8Array;
  /** The bytes are exactly what was asked for, in a buffer that is never reused. */
  readonly isWhole: boolean;
}

export class ObjectGoneError extends Error {
  override name = 'ObjectGoneError';
}

/** Nobody waited for a load, and it found no room. */
export class LapsedError extends Error {
  override name = 'LapsedError';
}

const MAGIC_AT = 16;

export class ExtentWindow {
  readonly #chunks: ChunkCache;
  readonly #object: TieredObject;
  readonly #chunkBytes: number;
  readonly #isAwaited: () => boolean;

  constructor(chunks: ChunkCache, object: TieredObject, chunkBytes: number, isAwaited = (): boolean => true) {
    this.#chunks = chunks;
    this.#object = object;
    this.#chunkBytes = chunkBytes;
    this.#isAwaited = isAwaited;
  }

  get endPosition(): number {
    return this.#object.extent.sizeBytes;
  }

  get gapsTo(): number {
    return this.#object.gapsTo;
  }

  /** Whether the whole range is cached. */
  has(position: number, sizeBytes: number): boolean {
    return this.#chunks.has(this.#spanOf(position, sizeBytes));
  }

  /** Whether the whole batch at `position` is cached, or the extent ends there. */
  hasBatch(position: number): boolean {
    if (position === this.endPosition) return true;
    if (!this.has(position, BATCH_HEADER_BYTES)) return false;
    return this.has(position, storedSizeBytes(this.#cached(position, BATCH_HEADER_BYTES).bytes, 0));
  }

  /**
   * Loads up to `wantedBytes` even if the reader's share of the cache is smaller. Rejects with an
   * {@link ObjectGoneError}, a {@link LapsedError} or the cache's errors.
   */
  async load(position: number, sizeBytes: number, wantedBytes = 0): Promise<void> {
    const span = this.#spanOf(position, sizeBytes);
    const endFor = (shareBytes: number): number =>
      this.#endOfChunk(span, Math.min(Math.max(shareBytes, wantedBytes), this.#chunkBytes, this.#chunks.limitBytes));
    while (!this.#chunks.has(span)) {
      const outcome = await this.#chunks.load({ ...span, endFor, isAwaited: this.#isAwaited });
      if (outcome === 'missing') throw new ObjectGoneError(`${span.key} is missing`);
      if (outcome === 'lapsed' && !this.#isAwaited()) throw new LapsedError();
    }
  }

  /** At least `sizeBytes` from `position` on. Rejects like {@link load}. */
  async view(position: number, sizeBytes: number): Promise<View> {
    while (!this.has(position, sizeBytes)) await this.load(position, sizeBytes);
    return this.#cached(position, sizeBytes);
  }

  /** Reads the batch header at `position`. Rejects with a PartitionDamageError unless it continues from `offset`. */
  async header(position: number, offset: number): Promise<Uint8Array> {
    if (position + BATCH_HEADER_BYTES > this.endPosition) throw this.damage(position, 'it ends inside a batch');
    const { bytes } = await this.view(position, BATCH_HEADER_BYTES);
    const sizeBytes = storedSizeBytes(bytes, 0);
    if (bytes[MAGIC_AT] !== 2) throw this.damage(position, `magic is ${bytes[MAGIC_AT]}`);
    if (sizeBytes < BATCH_HEADER_BYTES || position + sizeBytes > this.endPosition) {
      throw this.damage(position, `batch length ${sizeBytes} does not fit`);
    }
    const baseOffset = storedBaseOffset(bytes, 0);
    if (!follows(baseOffset, { offset, gapsTo: this.gapsTo })) {
      throw this.damage(position, `base offset is ${baseOffset} instead of ${offset}`);
    }
    return bytes;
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
      const bytes = await this.header(position, baseOffset);
      const next = storedNextOffset(bytes, 0);
      if (next > offset) return { position, baseOffset: storedBaseOffset(bytes, 0) };
      position += storedSizeBytes(bytes, 0);
      baseOffset = next;
    }
  }

  /** Releases the chunks that a sequential read of this range has finished with. */
  didRead(from: number, to: number): void {
    this.#chunks.didRead(this.#spanOf(from, to - from));
  }

  damage(position: number, flaw: string): PartitionDamageError {
    return new PartitionDamageError(this.#object.key, `at position ${position}, ${flaw}`);
  }

  #cached(position: number, sizeBytes: number): View {
    const pieces = this.#chunks.piecesOf(this.#spanOf(position, sizeBytes));
    return pieces.length === 1
      ? { bytes: pieces[0]!, isWhole: false }
      : { bytes: Buffer.concat(pieces, sizeBytes), isWhole: true };
  }

  /** A batch that a chunk cuts may be downloaded twice. So a chunk has whole batches if they are alike, and a header. */
  #endOfChunk({ from, to }: Span, chunkBytes: number): number {
    const batches = Math.max(1, Math.floor((chunkBytes - BATCH_HEADER_BYTES) / (to - from)));
    const sizeBytes = to - from > BATCH_HEADER_BYTES ? batches * (to - from) + BATCH_HEADER_BYTES : chunkBytes;
    return Math.max(to, Math.min(from + sizeBytes, this.endPosition));
  }

  #spanOf(from: number, sizeBytes: number): Span {
    return { key: this.#object.key, from, to: from + sizeBytes, isLookup: this.#object.isLookup === true };
  }
}
