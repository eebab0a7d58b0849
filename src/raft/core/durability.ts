/**
 * Tracks how much of a replica's log, term and vote is flushed while several writes are in flight.
 *
 * Invariant: persistedIndex never covers an entry that a crash could lose. Each step that writes gets a number, and
 * flushes are reported by number. A truncation lowers the index that earlier writes can complete, so a late completion
 * never counts for a replacement entry.
 */

import { assert } from '../../std/assert.ts';
import { type LogIndex, logIndex } from '../../std/brands.ts';

export class Durability {
  #persistedIndex: LogIndex;
  #lastWrite = 0;
  #flushedWrite = 0;
  #hardStateWrite = 0;
  /** Writes in flight, oldest first: their numbers, and the last index that each makes durable. */
  readonly #writes: number[] = [];
  readonly #indexes: LogIndex[] = [];

  constructor(persistedIndex: LogIndex) {
    this.#persistedIndex = persistedIndex;
  }

  get persistedIndex(): LogIndex {
    return this.#persistedIndex;
  }

  get nextWrite(): number {
    return this.#lastWrite + 1;
  }

  /** Number of the last step that wrote term or vote. */
  get hardStateWrite(): number {
    return this.#hardStateWrite;
  }

  isFlushed(write: number): boolean {
    return write <= this.#flushedWrite;
  }

  /** Records a write after which the log ends at `lastIndex`. Returns the write's number. */
  record(lastIndex: LogIndex, hardState: boolean): number {
    const write = ++this.#lastWrite;
    if (hardState) this.#hardStateWrite = write;
    this.#writes.push(write);
    this.#indexes.push(lastIndex);
    return write;
  }

  /** Entries ≥ index are gone: neither completed nor pending writes cover them. */
  truncateFrom(index: LogIndex): void {
    const end = logIndex(index - 1);
    if (this.#persistedIndex > end) this.#persistedIndex = end;
    const indexes = this.#indexes;
    for (let i = 0; i < indexes.length; i++) if (indexes[i]! > end) indexes[i] = end;
  }

  /** A checkpoint at `index` was installed and flushed. It replaces the log. */
  reset(index: LogIndex): void {
    this.#persistedIndex = index;
    this.#indexes.fill(index);
  }

  /** A flush completed everything up to `write`. */
  flushed(write: number): void {
    assert(write <= this.#lastWrite, 'A flush cannot complete what was not written');
    if (write <= this.#flushedWrite) return;
    this.#flushedWrite = write;
    let done = 0;
    while (done < this.#writes.length && this.#writes[done]! <= write) {
      if (this.#indexes[done]! > this.#persistedIndex) this.#persistedIndex = this.#indexes[done]!;
      done++;
    }
    this.#writes.splice(0, done);
    this.#indexes.splice(0, done);
  }
}
