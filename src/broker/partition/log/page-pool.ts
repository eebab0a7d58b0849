/** Pages that nobody has a view of any more, kept to be used again. */
export class PagePool {
  readonly #bytesMax: number;
  /** By size. */
  readonly #pages = new Map<number, Uint8Array[]>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * A page of `sizeBytes`; or, rather than a new one, another of `bytesMin` up to twice `sizeBytes`: what partitions ask
   * for changes all the time with their number. Its content is undefined.
   */
  take(sizeBytes: number, bytesMin = sizeBytes): Uint8Array {
    return this.#pop(sizeBytes) ?? this.#popBetween(bytesMin, 2 * sizeBytes) ?? Buffer.allocUnsafeSlow(sizeBytes);
  }

  /** A full pool drops other sizes first: they change with the load, and those of an earlier one must make room. */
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
