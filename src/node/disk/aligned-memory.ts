/**
 * Aligned buffers for O_DIRECT. JavaScript does not expose addresses, but WebAssembly memory is page-aligned, so
 * offsets into it that are multiples of 4096 are too. A large buffer has its own memory. Small ones share an arena that
 * is freed only with all of them, so either keep them for the broker's lifetime or borrow them.
 */
import { assert } from '../../std/assert.ts';

const ALIGNMENT_BYTES = 4096;
const WASM_PAGE_BYTES = 65_536;
/** Untouched pages of an arena cost no memory. */
const ARENA_BYTES = 1024 * 1024;
const LARGE_BYTES = 256 * 1024;
/** How many large buffers of each size are pooled. */
const LARGE_KEPT_MAX = 4;

/** TypeScript declares WebAssembly only in its DOM library. */
const { WebAssembly } = globalThis as unknown as {
  WebAssembly: { Memory: new (limits: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer } };
};

export class AlignedMemory {
  #arena: ArrayBuffer = new ArrayBuffer(0);
  #used = 0;
  /** The pool for `borrow`, by size (powers of two). */
  readonly #lent = new Map<number, Uint8Array[]>();
  readonly #arenas = new WeakSet<ArrayBufferLike>();

  /** Zero-filled. `length` must be a multiple of 4096. */
  allocate(length: number): Uint8Array {
    assert(length % ALIGNMENT_BYTES === 0, 'Aligned memory comes in multiples of 4096 bytes');
    if (length >= LARGE_BYTES) return new Uint8Array(this.#newArena(length), 0, length);
    if (this.#used + length > this.#arena.byteLength) {
      this.#arena = this.#newArena(ARENA_BYTES);
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#arena, this.#used, length);
    this.#used += length;
    return bytes;
  }

  /** Returns at least `length` bytes from the pool. Return them with {@link giveBack}. */
  borrow(length: number): Uint8Array {
    let size = ALIGNMENT_BYTES;
    while (size < length) size *= 2;
    return this.#lent.get(size)?.pop() ?? this.allocate(size);
  }

  giveBack(bytes: Uint8Array): void {
    const list = this.#lent.get(bytes.length);
    if (list === undefined) this.#lent.set(bytes.length, [bytes]);
    else if (bytes.length < LARGE_BYTES || list.length < LARGE_KEPT_MAX) list.push(bytes);
  }

  isAligned(bytes: Uint8Array): boolean {
    return (
      bytes.byteOffset % ALIGNMENT_BYTES === 0 && bytes.length % ALIGNMENT_BYTES === 0 && this.#arenas.has(bytes.buffer)
    );
  }

  #newArena(length: number): ArrayBuffer {
    const pages = Math.ceil(length / WASM_PAGE_BYTES);
    try {
      const { buffer } = new WebAssembly.Memory({ initial: pages, maximum: pages });
      this.#arenas.add(buffer);
      return buffer;
    } catch (error) {
      throw new Error(
        'A buffer for the WAL cannot be allocated. Each reserves about 10 GB of address space, which takes no memory. Remove any limit on that: ulimit -v unlimited, or LimitAS=infinity in systemd',
        { cause: error },
      );
    }
  }
}
