/** Sees each state of a table the moment that it appears, and says at once when a commit is wrong: it drops what others committed, or adds other rows than its watermark says. */
import { descends } from '../../../src/iceberg/lineage.ts';
import { MAIN, refIdOf, snapshotOf, type TableMetadata } from '../../../src/iceberg/table-metadata.ts';
import { positionOf } from '../../../src/iceberg/watermark.ts';
import { decodeWatermark, type ExportWatermark } from '../../../src/modules/lake/export/export-watermark.ts';
import { Violation } from '../raft-oracle.ts';
import { WATERMARK_PLACE } from './lake-plan.ts';

export class WatchedTable {
  readonly name: string;
  /** The table beside it for what does not fit. */
  readonly #rejects: WatchedTable | undefined;
  #metadata: TableMetadata | undefined;
  /** By topic id: of each life of the topic the last one. */
  readonly #watermarks = new Map<string, ExportWatermark>();
  /** That watermarks passed, without those that were lost. */
  #records = 0;
  /** Commits that moved the watermark. */
  appends = 0;

  constructor(name: string, rejects?: WatchedTable) {
    this.name = name;
    this.#rejects = rejects;
  }

  /** Undefined: nothing of that life of the topic was exported. */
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

  /** Throws a {@link Violation} if it must not be like that. */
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
      if (watermark === undefined) return this.#fail('has a watermark that can not be read');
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
    // What does not fit is among the rejects before the watermark passes it, and until it is here.
    if (this.rows + rejects < this.#records) {
      this.#fail(`has ${this.rows} rows beside ${rejects} rejects, and its watermarks passed ${this.#records} records`);
    }
  }

  #fail(what: string): void {
    throw new Violation(`Commit ${this.appends} of table ${this.name} ${what}`);
  }
}

/** Records between two watermarks of a topic that are not lost, or from where its export began. Below 0: it went back. */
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
