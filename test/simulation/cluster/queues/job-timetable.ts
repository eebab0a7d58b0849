/** The times and keys of one partition's jobs, which decide when each may start. */
import { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../../../src/kafka-protocol/records.ts';
import { RUN_AT_HEADER } from '../../../../src/kafka-protocol/run-at-header.ts';

interface KeyedJob {
  /** The offsets of all jobs with its key. */
  readonly line: readonly number[];
  readonly dueMs: number;
}

export class JobTimetable {
  /** The times of the delayed jobs, by offset. */
  readonly runAtMs = new Map<number, number>();
  readonly #keyed = new Map<number, KeyedJob>();
  readonly #lines = new Map<string, number[]>();

  /** No leader will have an earlier time than `arrivedMs`. */
  add(baseOffset: number, bytes: Uint8Array, arrivedMs: number): void {
    const batch = RecordBatch.at(bytes)!;
    for (const record of batch.isControl ? [] : readRecords(batch)) {
      const offset = baseOffset + record.offset - batch.baseOffset;
      const header = record.headers.find(({ key }) => key === RUN_AT_HEADER);
      if (header !== undefined) this.runAtMs.set(offset, Number(Buffer.from(header.value!)));
      if (record.key === null) continue;
      const key = Buffer.from(record.key).toString('latin1');
      const line = this.#lines.get(key) ?? [];
      line.push(offset);
      this.#lines.set(key, line);
      this.#keyed.set(offset, { line, dueMs: this.runAtMs.get(offset) ?? arrivedMs });
    }
  }

  othersWithKeyOf(offset: number): number[] {
    return this.#keyed.get(offset)?.line.filter((other) => other !== offset) ?? [];
  }

  /** For two jobs with the same key. */
  mustPrecede(some: number, other: number): boolean {
    return some < other && (this.runAtMs.get(some) ?? Number.NEGATIVE_INFINITY) <= this.#keyed.get(other)!.dueMs;
  }
}
