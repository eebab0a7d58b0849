/** Checks each table commit as it happens: it must keep earlier commits, and add the rows that its watermark claims. */
import { descends } from '../../../src/iceberg/lineage.ts';
import { MAIN, refIdOf, snapshotOf, type TableMetadata } from '../../../src/iceberg/table-metadata.ts';
import { positionOf } from '../../../src/iceberg/watermark.ts';
import { decodeWatermark, type ExportWatermark } from '../../../src/modules/lake/export/export-watermark.ts';
import { Violation } from '../raft-oracle.ts';
import { WATERMARK_PLACE } from './lake-plan.ts';

export class WatchedTable {
  readonly name: string;
  /** The dead-letter table. */
  readonly #rejects: WatchedTable | undefined;
  #metadata: TableMetadata | undefined;
  /** The latest watermark of each incarnation, by topic id. */
  readonly #watermarks = new Map<string, ExportWatermark>();
  /** The number of records below the watermarks, excluding lost ones. */
  #records = 0;
  /** Commits that moved the watermark. */
  appends = 0;

  constructor(name: string, rejects?: WatchedTable) {
    this.name = name;
    this.#rejects = rejects;
  }

  /** Undefined if nothing of that incarnation was exported. */
  watermarkOf(topicId: string): ExportWatermark | undefined {
    return this.#watermarks.get(topicId);
  }

  get lost(): number {
    const ranges = [...this.#watermarks.values()].flatMap(({ lost }) => lost);
    return ranges.reduce((sum, { from, to }) => sum + to - from, 0);
  }

  get rows(): number {
    return Number((this.#metadata && snapshotOf(this.#metadata, MAIN))?.summary['total-records'] ?? 0);
  }

  /** Throws a {@link Violation} if the commit is invalid. */
  changed(metadata: TableMetadata): void {
    const { rows } = this;
    const before = this.#metadata;
    this.#metadata = metadata;
    const main = refIdOf(metadata, MAIN);
    const mainBefore = before && refIdOf(before, MAIN);
    if (main === mainBefore) return;
    if (descends(metadata, main, mainBefore) === 'no') this.#fail('drops what was committed before');
    const position = positionOf(metadata, WATERMARK_PLACE);
    const isAppend = position.snapshotId !== (before && positionOf(before, WATERMARK_PLACE).snapshotId);
    if (isAppend) {
      const watermark = position.watermark && decodeWatermark(position.watermark);
      if (watermark === undefined) return this.#fail('has a watermark that cannot be read');
      this.appends++;
      if (this.#rejects !== undefined) this.#checkRows(this.rows - rows, watermark);
      this.#watermarks.set(watermark.topicId, watermark);
    } else if (this.#rejects !== undefined && this.rows !== rows) {
      this.#fail(`has ${this.rows - rows} rows more without another watermark`);
    }
  }

  #checkRows(rows: number, watermark: ExportWatermark): void {
    const exported = advance(this.#watermarks.get(watermark.topicId), watermark);
    this.#records += exported;
    const rejects = this.#rejects!.rows;
    if (rejects === 0 && exported !== rows) {
      this.#fail(`has ${rows} rows more, and its watermark moves by ${exported}`);
    }
    // A rejected record is in the dead-letter table from before the watermark passes it until it is replayed.
    if (this.rows + rejects < this.#records) {
      this.#fail(`has ${this.rows} rows beside ${rejects} rejects, and its watermarks passed ${this.#records} records`);
    }
  }

  #fail(what: string): void {
    throw new Violation(`Commit ${this.appends} of table ${this.name} ${what}`);
  }
}

/** Counts the records between two watermarks, excluding lost ones. Negative if the watermark moved back. */
function advance(from: ExportWatermark | undefined, to: ExportWatermark): number {
  let records = 0;
  for (const [partition, { offset }] of to.next) {
    const moved = offset - (from?.next.get(partition)?.offset ?? to.first.get(partition) ?? 0);
    if (moved < 0) return moved;
    records += moved - (to.withoutRows?.get(partition) ?? 0) + (from?.withoutRows?.get(partition) ?? 0);
  }
  const known = new Set(from?.lost.map((range) => JSON.stringify(range)));
  for (const range of to.lost) if (!known.has(JSON.stringify(range))) records -= range.to - range.from;
  return records;
}
