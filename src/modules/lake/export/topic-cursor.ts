/** Tracks each partition's next offset and lost ranges, and reads the following records as slices for the encoder. */
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { assert } from '../../../std/assert.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import type { RecordSlice } from './encoder.ts';
import type { ExportWatermark, NextOffset, PartitionRange } from './export-watermark.ts';
import { lengthOf, without } from './exported-rows.ts';
import { offsetsWithoutRecords } from './offsets-without-records.ts';

export interface PartitionPosition {
  readonly partition: number;
  readonly logStartOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
  /** The leader epoch. */
  readonly epoch: number;
  /** Records below it have been exported. Undefined if none ever were. */
  readonly exportedOffset?: number | undefined;
}

/** The original of a restored topic. */
export interface RestoredFrom {
  readonly clusterId: string;
  readonly topicId: string;
  /** Its highest leader epoch in the recovery point. */
  readonly lastEpoch: number;
}

/** The exporter's view of a topic, whose partitions may be on any broker. */
export interface RecordSource {
  readonly topic: string;
  readonly topicId: string;
  /** Checks against current metadata, since this broker's may be stale. Undefined if that is not possible now. */
  exists(): Promise<boolean | undefined>;
  /** Undefined for a deleted topic. The answer is as recent as the last {@link exists}. */
  nameOf(topicId: string): string | undefined;
  /** Undefined unless the topic was restored into a running cluster. */
  restoredFrom?(): RestoredFrom | undefined;
  /** Omits partitions whose leaders do not respond. */
  positions(): Promise<readonly PartitionPosition[]>;
  /** After a restore, each partition's first offset that was written after the restore. */
  ownSince(): Promise<ReadonlyMap<number, number>>;
  /** For each reachable partition, the given offset, or a lower one from which a recovery lost the records. */
  keptUpTo(next: ReadonlyMap<number, NextOffset>): Promise<ReadonlyMap<number, number>>;
  /** Whole batches, starting with the one containing `from` or the next after compaction. Undefined if unavailable. */
  read(partition: number, from: number, maxBytes: number): Promise<Uint8Array | undefined>;
  /** Tells the partitions that the records below these offsets are exported. */
  noteExported(next: ReadonlyMap<number, number>): Promise<void>;
}

/** Partitions are read round-robin in pieces of this size, so that a large backlog does not starve the others. */
const TURN_BYTES = 1024 * 1024;

export class TopicCursor {
  /** Where the export of each partition began. */
  readonly first: ReadonlyMap<number, number>;
  readonly next: Map<number, NextOffset>;
  lost: readonly PartitionRange[];
  /** By partition, how many of the offsets read so far have no record. */
  readonly withoutRows: Map<number, number>;

  /** Resumes at a watermark. */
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

  /** Skips deleted offsets and returns how many records are lost. Those in `rejected` are not lost. */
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

  /** Reads towards the ends in `positions` and advances the cursor. May exceed `maxBytes` by one batch. */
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
        // The partition is unavailable or the records were deleted. The next cycle finds out which.
        if (batches === undefined) continue;
        const { next, withoutRows, hasGaps } = passed(batches, from);
        leftBytes -= batches.length;
        const slice = slices.get(partition);
        const pieces = slice === undefined ? [batches] : [...slice.batches, batches];
        const range = { from: slice?.from ?? from, to: next.offset, hasGaps: hasGaps || slice?.hasGaps === true };
        slices.set(partition, { partition, ...range, batches: pieces });
        this.next.set(partition, next);
        this.countWithoutRows(partition, withoutRows);
        if (next.offset < endOffset) still.push(position);
      }
      waiting = still;
    }
    return [...slices.values()];
  }

  countWithoutRows(partition: number, offsets: number): void {
    if (offsets > 0) this.withoutRows.set(partition, (this.withoutRows.get(partition) ?? 0) + offsets);
  }

  #offsetOf(partition: number): number {
    return this.next.get(partition)?.offset ?? 0;
  }
}

/** Any gap comes from compaction, because the log does not read across other gaps. */
function passed(batches: Uint8Array, from: number): { next: NextOffset; withoutRows: number; hasGaps: boolean } {
  let next: NextOffset | undefined;
  let withoutRows = 0;
  let hasGaps = false;
  for (let at = 0; at < batches.length;) {
    const batch = RecordBatch.at(batches, at);
    assert(batch !== undefined, 'A read must return whole batches');
    const expected = next?.offset ?? from;
    hasGaps ||= batch.baseOffset > expected;
    withoutRows += offsetsWithoutRecords(batch, expected);
    next = { offset: batch.lastOffset + 1, epoch: batch.leaderEpoch };
    at += batch.sizeBytes;
  }
  assert(next !== undefined && next.offset > from, `A read at offset ${from} must advance past it`);
  return { next, withoutRows, hasGaps };
}
