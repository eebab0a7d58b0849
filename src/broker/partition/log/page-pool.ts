/**
 * Reusable pages, because fresh memory costs a page fault for every 4 KiB. A returned page moves to a new ArrayBuffer.
 * That detaches its old views, so none of them can show the bytes of its next user.
 */
import { assert } from '../../../std/assert.ts';
import { entryOf } from '../../../std/entry-of.ts';
import type { Timers } from '../../../std/environment.ts';
import { Sweep } from '../../../std/sweep.ts';

const SIZE_STEP_BYTES_MIN = 1024;
/** Pages that nobody has needed for a whole interval are freed. */
const TRIM_INTERVAL_MS = 5_000;

export interface PagePoolMachine {
  readonly timers: Timers;
  /** Lets the simulation overwrite each page that is returned. */
  readonly watchReturnedPage?: ((page: Uint8Array) => void) | undefined;
}

/** The pages of one size. The most recently used one is last. */
interface Stack {
  readonly pages: Uint8Array[];
  /** How many were not taken since the last trim. */
  unneeded: number;
}

export class PagePool {
  readonly #bytesMax: number;
  readonly #machine: PagePoolMachine;
  /** By size. */
  readonly #stacks = new Map<number, Stack>();
  readonly #trimming: Sweep;
  #bytes = 0;

  constructor(bytesMax: number, machine: PagePoolMachine) {
    this.#bytesMax = bytesMax;
    this.#machine = machine;
    this.#trimming = new Sweep(machine.timers, TRIM_INTERVAL_MS, () => this.#trim());
  }

  get sizeBytes(): number {
    return this.#bytes;
  }

  /**
   * Returns an uninitialized page of `sizeBytes`, or a pooled one between `bytesMin` and twice `sizeBytes`. The range
   * helps because requested sizes change with the number of active partitions.
   */
  take(sizeBytes: number, bytesMin = sizeBytes): Uint8Array {
    return this.#pop(sizeBytes) ?? this.#popBetween(bytesMin, 2 * sizeBytes) ?? Buffer.allocUnsafeSlow(sizeBytes);
  }

  /** No read or write of the page may be under way, because the kernel does not notice the detaching. */
  giveBack(used: Uint8Array): void {
    const { length } = used;
    assert(length > 0, 'A page was returned twice');
    const page = Buffer.from(detach(used, length));
    this.#machine.watchReturnedPage?.(page);
    entryOf(this.#stacks, length, () => ({ pages: [], unneeded: 0 })).pages.push(page);
    this.#bytes += length;
    while (this.#bytes > this.#bytesMax) this.#free(this.#sizeToEvict(length));
    this.#trimming.schedule();
  }

  /** Other sizes go first, since they are probably left from an earlier workload. */
  #sizeToEvict(sizeInUse: number): number {
    let sizeBytes = sizeInUse;
    let mostBytes = 0;
    for (const [size, { pages }] of this.#stacks) {
      if (size === sizeInUse || size * pages.length <= mostBytes) continue;
      sizeBytes = size;
      mostBytes = size * pages.length;
    }
    return sizeBytes;
  }

  #trim(): void {
    for (const [size, stack] of this.#stacks) {
      for (let left = stack.unneeded; left > 0; left--) this.#free(size);
      stack.unneeded = stack.pages.length;
    }
    if (this.#bytes > 0) this.#trimming.schedule();
  }

  /** Dropping the page would leave it to a full collection, which an idle broker does not run. */
  #free(sizeBytes: number): void {
    detach(this.#pop(sizeBytes)!, 0);
  }

  #pop(sizeBytes: number): Uint8Array | undefined {
    const stack = this.#stacks.get(sizeBytes);
    if (stack === undefined || stack.pages.length === 0) return undefined;
    this.#bytes -= sizeBytes;
    stack.unneeded = Math.min(stack.unneeded, stack.pages.length - 1);
    return stack.pages.pop();
  }

  #popBetween(bytesMin: number, bytesBelow: number): Uint8Array | undefined {
    for (const [size, { pages }] of this.#stacks) {
      if (pages.length > 0 && size >= bytesMin && size < bytesBelow) return this.#pop(size);
    }
    return undefined;
  }
}

/** Rounds up to a size class. There are four per power of two, so a 65 KiB batch does not take 128 KiB. */
export function pageClassOf(bytes: number): number {
  let step = SIZE_STEP_BYTES_MIN;
  while (step * 8 < bytes) step *= 2;
  return Math.ceil(bytes / step) * step;
}

/** Moves `keptBytes` to a new buffer without a copy. */
function detach(page: Uint8Array, keptBytes: number): ArrayBuffer {
  const buffer = page.buffer as ArrayBuffer;
  assert(buffer.byteLength === page.length, 'A page must be a whole buffer');
  return buffer.transfer(keptBytes);
}
