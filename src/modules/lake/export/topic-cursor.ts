/**
 * Where the export of a topic stands: the next offset of each partition, and what was lost on the way. Reads what comes next as
 * slices for the encoder.
 */
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { assert } from '../../../std/assert.ts';
import type { OffsetRange, RecordSlice } from './encoder.ts';
import type { ExportWatermark, NextOffset, PartitionRange } from './export-watermark.ts';
import { lengthOf, without } from './exported-rows.ts';
import { offsetsWithoutRecords } from './offsets-without-records.ts';

export interface PartitionPosition {
  readonly partition: number;
  readonly logStartOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
  /** The leader's epoch; -1 if it runs a version that does not say. */
  readonly epoch: number;
  /** Records below were in the lake once; undefined if none ever was. */
  readonly exportedOffset?: number | undefined;
}

/** A topic as its exporter reads it, wherever its partitions are. */
export interface RecordSource {
  readonly topic: string;
  readonly topicId: string;
  /** False: it was deleted, although this broker may not know of it yet. Undefined: that can not be told now. */
  exists(): Promise<boolean | undefined>;
  /** Of the partitions whose leaders answer now. */
  positions(): Promise<readonly PartitionPosition[]>;
  /** Of a restored cluster: from which offset on each partition has records that the lost one did not write. */
  ownSince(): Promise<ReadonlyMap<number, number>>;
  /** Of the partitions whose leaders answer now: the given offset, or a lower one from which a recovery lost the records. */
  keptUpTo(next: ReadonlyMap<number, NextOffset>): Promise<ReadonlyMap<number, number>>;
  /** Whole batches back to back, the first one holds `from` unless compaction removed it; undefined if nobody can tell them now. */
  read(partition: number, from: number, maxBytes: number): Promise<Uint8Array | undefined>;
  /** Records below the offsets are in the lake. */
  noteExported(next: ReadonlyMap<number, number>): Promise<void>;
}

/** Partitions are read in turns of so much, so that a long one does not keep the others waiting. */
const TURN_BYTES = 1024 * 1024;

export class TopicCursor {
  /** Where the export of each partition began. */
  readonly first: ReadonlyMap<number, number>;
  readonly next: Map<number, NextOffset>;
  lost: readonly PartitionRange[];
  /** By partition, how many of the offsets that were passed are no records. */
  readonly withoutRows: Map<number, number>;

  /** Goes on behind a watermark. */
  constructor({ first, next, lost, withoutRows }: Pick<ExportWatermark, 'first' | 'next' | 'lost' | 'withoutRows'>) {
    this.first = first;
    this.next = new Map(next);
    this.lost = lost;
    this.withoutRows = new Map(withoutRows);
  }

  /** Begins with the oldest records that a topic still has. */
  static atStart(positions: readonly PartitionPosition[]): TopicCursor {
    const first = new Map(positions.map(({ partition, logStartOffset }) => [partition, logStartOffset]));
    const next = positions.map(
      ({ partition, logStartOffset: offset, epoch }) => [partition, { offset, epoch }] as const,
    );
    return new TopicCursor({ first, next: new Map(next), lost: [] });
  }

  get offsets(): ReadonlyMap<number, number> {
    return new Map([...this.next].map(([partition, { offset }]) => [partition, offset]));
  }

  copy(): TopicCursor {
    return new TopicCursor(this);
  }

  /** Skips what is gone, and gives the number of records of that. Those that are among the `rejected` by partition are not lost. */
  skipLost(
    positions: readonly PartitionPosition[],
    rejected: ReadonlyMap<number, readonly OffsetRange[]> = new Map(),
  ): number {
    let count = 0;
    for (const { partition, logStartOffset, epoch } of positions) {
      const gone = { from: this.#offsetOf(partition), to: logStartOffset };
      if (gone.from >= gone.to) continue;
      this.next.set(partition, { offset: logStartOffset, epoch });
      const lost = without(gone, rejected.get(partition) ?? []);
      this.lost = [...this.lost, ...lost.map((range) => ({ partition, ...range }))];
      count += lengthOf(lost);
    }
    return count;
  }

  /** Records that are not exported yet. */
  lag(positions: readonly PartitionPosition[]): number {
    return positions.reduce(
      (sum, { partition, endOffset }) => sum + Math.max(0, endOffset - this.#offsetOf(partition)),
      0,
    );
  }

  /** Reads on, up to `maxBytes` and one batch more, and up to the ends in `positions`. Moves behind what it gives. */
  async take(
    source: RecordSource,
    positions: readonly PartitionPosition[],
    maxBytes: number,
  ): Promise<readonly RecordSlice[]> {
    const slices = new Map<number, RecordSlice & { batches: Uint8Array[] }>();
    let waiting = positions.filter(({ partition, endOffset }) => this.#offsetOf(partition) < endOffset);
    let leftBytes = maxBytes;
    while (waiting.length > 0 && leftBytes > 0) {
      const still: PartitionPosition[] = [];
      for (const position of waiting) {
        if (leftBytes <= 0) break;
        const { partition, endOffset } = position;
        const from = this.#offsetOf(partition);
        const batches = await source.read(partition, from, Math.min(TURN_BYTES, leftBytes));
        // Away, or deleted meanwhile: the next positions tell.
        if (batches === undefined) continue;
        const { next, withoutRows, hasGaps } = passed(batches, from);
        leftBytes -= batches.length;
        const slice = slices.get(partition);
        const pieces = slice === undefined ? [batches] : [...slice.batches, batches];
        const range = { from: slice?.from ?? from, to: next.offset, hasGaps: hasGaps || slice?.hasGaps === true };
        slices.set(partition, { partition, ...range, batches: pieces });
        this.next.set(partition, next);
        if (withoutRows > 0) this.withoutRows.set(partition, (this.withoutRows.get(partition) ?? 0) + withoutRows);
        if (next.offset < endOffset) still.push(position);
      }
      waiting = still;
    }
    return [...slices.values()];
  }

  #offsetOf(partition: number): number {
    return this.next.get(partition)?.offset ?? 0;
  }
}

/** A gap is the work of compaction: the log refuses to read across any other. */
function passed(batches: Uint8Array, from: number): { next: NextOffset; withoutRows: number; hasGaps: boolean } {
  let next: NextOffset | undefined;
  let withoutRows = 0;
  let hasGaps = false;
  for (let at = 0; at < batches.length; ) {
    const batch = RecordBatch.at(batches, at);
    assert(batch !== undefined, 'A topic is read in whole batches');
    const expected = next?.offset ?? from;
    hasGaps ||= batch.baseOffset > expected;
    withoutRows += offsetsWithoutRecords(batch, expected);
    next = { offset: batch.lastOffset + 1, epoch: batch.leaderEpoch };
    at += batch.sizeBytes;
  }
  assert(next !== undefined && next.offset > from, `Reading a topic at offset ${from} gives that offset`);
  return { next, withoutRows, hasGaps };
}
