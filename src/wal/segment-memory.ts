/** Reusable buffers for reading segments at startup. Touching fresh memory costs more than reading into it. */
import type { Disk, DiskFile } from '../std/disk.ts';
import { BLOCK_BYTES } from '../std/disk.ts';
import { roundUp } from './layout.ts';

export class SegmentMemory {
  readonly #disk: Disk;
  readonly #free: Uint8Array[] = [];
  /** Maps each returned view to its buffer. */
  readonly #lent = new Map<Uint8Array, Uint8Array>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** The first `sizeBytes` of a segment file, fewer if it is shorter. Valid until {@link giveBack}. */
  async load(file: DiskFile, sizeBytes: number): Promise<Uint8Array> {
    const wanted = roundUp(sizeBytes, BLOCK_BYTES);
    const fitting = this.#free.findIndex((piece) => piece.length >= wanted);
    const piece = fitting < 0 ? this.#disk.allocateAligned(wanted) : this.#free.splice(fitting, 1)[0]!;
    const read = await file.readInto(0, piece.subarray(0, wanted));
    const bytes = piece.subarray(0, Math.min(read, sizeBytes));
    this.#lent.set(bytes, piece);
    return bytes;
  }

  /** The caller must not use `bytes` afterwards. */
  giveBack(bytes: Uint8Array): void {
    const piece = this.#lent.get(bytes);
    if (piece === undefined) return;
    this.#lent.delete(bytes);
    this.#free.push(piece);
  }
}
