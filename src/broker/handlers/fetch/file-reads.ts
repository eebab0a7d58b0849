/**
 * The file reads of one Fetch request. While the request waits for one partition, the next ones are read too, as far
 * as the response is likely to have room for them.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { PageOwner } from '../../../std/page-owner.ts';
import { FILE_READ_BYTES } from '../../partition/log/segment-window.ts';
import type { ReadResult } from '../../partition/partition-log.ts';
import type { FetchScope } from './fetch-scope.ts';
import { type FetchTarget, isReadable } from './fetch-target.ts';

/** Leaves threads to other requests, and to the writes of partition files. */
const EARLY_READS_MAX = 7;

interface EarlyRead {
  readonly maxBytes: number;
  readonly result: Promise<ReadResult>;
}

export class FileReads {
  readonly #scope: FetchScope;
  readonly #pages: PageOwner | undefined;
  /** By step, which is a target's place in the order of reading. */
  readonly #early = new Map<number, EarlyRead>();
  /** The bytes that each step is expected to take, up to the last one that was considered. */
  readonly #expectedBytes: number[] = [];

  constructor(scope: FetchScope, pages: PageOwner | undefined) {
    this.#scope = scope;
    this.#pages = pages;
  }

  /** Steps must ascend. `bytesLeft` is the room in the response. */
  read(step: number, bytesLeft: number, atLeastOne: boolean): ReadResult | Promise<ReadResult> {
    const target = this.#targetAt(step);
    const maxBytes = Math.min(Math.max(0, target.maxBytes), bytesLeft);
    const early = this.#early.get(step);
    this.#early.delete(step);
    const pending = early?.result ?? this.#read(target, maxBytes, atLeastOne);
    if (pending instanceof Promise) this.#startAfter(step, bytesLeft - Math.min(maxBytes, FILE_READ_BYTES));
    if (early === undefined) return pending;
    return early.result.then((result) => {
      if (result.errorCode !== ErrorCode.NONE) return result;
      const mayGetMore = result.sizeBytes === 0 && (atLeastOne || maxBytes > early.maxBytes);
      return mayGetMore || result.sizeBytes > maxBytes ? this.#read(target, maxBytes, atLeastOne) : result;
    });
  }

  get hasUnused(): boolean {
    return this.#early.size > 0;
  }

  /** Waits for the reads that the response had no use for. */
  async finish(): Promise<void> {
    for (const { result } of this.#early.values()) await result;
  }

  #startAfter(current: number, roomBytes: number): void {
    const expected = this.#expectedBytes;
    let bytesLeft = roomBytes;
    for (let step = current + 1; step < this.#scope.targets.length && this.#early.size < EARLY_READS_MAX; step++) {
      const isNew = expected[step] === undefined;
      const target = this.#targetAt(step);
      const maxBytes = expected[step] ?? expectedBytesOf(target, roomBytes);
      bytesLeft -= maxBytes;
      if (bytesLeft < 0) return;
      expected[step] = maxBytes;
      if (!isNew || maxBytes === 0 || !target.log!.isInFile(target.fetchOffset)) continue;
      const result = Promise.resolve(this.#read(target, maxBytes, false));
      // It is awaited later.
      result.catch(() => undefined);
      this.#early.set(step, { maxBytes, result });
    }
  }

  #read(target: FetchTarget, maxBytes: number, atLeastOne: boolean): ReadResult | Promise<ReadResult> {
    const pages = this.#pages && new PageOwner(this.#pages.budget);
    const read = target.log!.read(target.fetchOffset, maxBytes, atLeastOne, target.isolation, pages);
    if (pages === undefined) return read;
    return read instanceof Promise ? read.then((result) => this.#keep(result, pages)) : this.#keep(read, pages);
  }

  #keep(result: ReadResult, pages: PageOwner): ReadResult {
    if (2 * result.sizeBytes >= pages.sizeBytes) {
      this.#pages?.hold(pages);
      return result;
    }
    // The budget counts only the records, so a few of them, as among aborted ones, must not keep a whole page.
    const records = result.sizeBytes === 0 ? [] : [Buffer.concat(result.records)];
    pages.release();
    return { ...result, records };
  }

  #targetAt(step: number): FetchTarget {
    const { targets, rotation } = this.#scope;
    return targets[(step + rotation) % targets.length]!;
  }
}

/** An early read gets its share of the room, because it is wasted if its first batch does not fit. */
function expectedBytesOf(target: FetchTarget, roomBytes: number): number {
  if (!isReadable(target)) return 0;
  const { log, fetchOffset, maxBytes, isolation } = target;
  const bytes = log!.bytesAvailable(fetchOffset, Math.max(0, maxBytes), isolation);
  if (!log!.isInFile(fetchOffset)) return bytes;
  return Math.min(bytes, Math.max(FILE_READ_BYTES, Math.floor(roomBytes / EARLY_READS_MAX)));
}
