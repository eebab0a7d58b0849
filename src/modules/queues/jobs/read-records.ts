/** Reads the records of single jobs, within the budget of one request. */
import { type RecordVisitor, type Scanned, scanRecords } from '../../../broker/partition/scan-records.ts';
import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import type { RecordCursor } from '../../../kafka-protocol/record-cursor.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { endOffsetOf, isolationOf } from '../new-jobs.ts';
import type { ShareHost } from '../share-host.ts';

const READ_BYTES = 64 * 1024;
/** A request stops reading once it has read this much. A small read counts as a whole one. */
const REQUEST_BYTES = 8 * 2 ** 20;

export type Missing = 'gone' | 'unreadable';

export class RequestReader {
  readonly #host: ShareHost;
  #bytesLeft = REQUEST_BYTES;

  constructor(host: ShareHost) {
    this.#host = host;
  }

  get hasBudget(): boolean {
    return this.#bytesLeft > 0;
  }

  /** Reads once. `visit` must copy the bytes that it keeps. */
  async scan(range: OffsetRange, visit: RecordVisitor): Promise<Scanned | string> {
    const host = this.#host;
    const options = { maxBytes: READ_BYTES, isolation: isolationOf(host) };
    const scanned = await scanRecords(host.log, range, options, visit);
    this.#bytesLeft -= Math.max(READ_BYTES, typeof scanned === 'string' ? 0 : scanned.sizeBytes);
    // A read from a cache does not yield to the event loop by itself.
    await new Promise<void>((resolve) => host.timers.soon(resolve));
    return scanned;
  }

  /** The offsets must ascend. The results are for the first of them, as far as the budget lasts. */
  async each<Kept>(
    offsets: readonly number[],
    keep: (record: RecordCursor, batch: RecordBatch) => Kept,
  ): Promise<(Kept | Missing)[]> {
    const { log } = this.#host;
    const results: (Kept | Missing)[] = [];
    const next = (): number => offsets[results.length] ?? Number.POSITIVE_INFINITY;
    const passOver = (to: number, missing: Missing): void => {
      while (next() < to) results.push(missing);
    };
    while (results.length < offsets.length && this.hasBudget) {
      const range = { from: next(), to: Math.min(offsets.at(-1)! + 1, endOffsetOf(this.#host)) };
      if (range.from < log.logStartOffset || range.from >= range.to) {
        results.push('gone');
        continue;
      }
      const scanned = await this.scan(range, (offset, record, batch) => {
        passOver(offset, 'gone');
        if (offset === next()) results.push(record === undefined ? 'gone' : keep(record, batch));
        return true;
      });
      if (typeof scanned !== 'string') passOver(scanned.to, 'gone');
      // Further reads from the bucket would fail too, and each could take long.
      else if (range.from >= log.logStartOffset) passOver(Math.max(range.from + 1, log.localStartOffset), 'unreadable');
    }
    return results;
  }
}
