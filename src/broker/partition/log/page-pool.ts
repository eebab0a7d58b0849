/** Reusable pages. A page must have no outstanding views when it is returned. */
export class PagePool {
  readonly #bytesMax: number;
  /** By size. */
  readonly #pages = new Map<number, Uint8Array[]>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns an uninitialized page of `sizeBytes`, or a pooled one between `bytesMin` and twice `sizeBytes`. The range
   * helps because requested sizes change with the number of active partitions.
   */
  take(sizeBytes: number, bytesMin = sizeBytes): Uint8Array {
    return this.#pop(sizeBytes) ?? this.#popBetween(bytesMin, 2 * sizeBytes) ?? Buffer.allocUnsafeSlow(sizeBytes);
  }

  /** A full pool evicts other sizes first, since they are probably left from an earlier workload. */
  giveBack(page: Uint8Array): void {
    const pages = this.#pages.get(page.length);
    if (pages === undefined) this.#pages.set(page.length, [page]);
    else pages.push(page);
    this.#bytes += page.length;
    while (this.#bytes > this.#bytesMax) this.#dropOne(page.length);
  }

  #dropOne(sizeInUse: number): void {
    let sizeBytes = sizeInUse;
    let mostBytes = 0;
    for (const [size, { length }] of this.#pages) {
      if (size === sizeInUse || size * length <= mostBytes) continue;
      sizeBytes = size;
      mostBytes = size * length;
    }
    this.#pop(sizeBytes);
  }

  #pop(sizeBytes: number): Uint8Array | undefined {
    const page = this.#pages.get(sizeBytes)?.pop();
    if (page !== undefined) this.#bytes -= sizeBytes;
    return page;
  }

  #popBetween(bytesMin: number, bytesBelow: number): Uint8Array | undefined {
    for (const [size, { length }] of this.#pages) {
      if (length > 0 && size >= bytesMin && size < bytesBelow) return this.#pop(size);
    }
    return undefined;
  }
}
