/**
 * Records that do not fit their table are in one beside it, `TOPIC__rejects`, with the reason. It is appended to first: an exporter that
 * ends between the two leaves rejects that the next one finds and leaves out, however the other table looks by then.
 */
import type { DataFile } from '../iceberg/data-file.ts';
import type { AppendOutcome, AppendRequest, ExportTable, Watermark } from '../iceberg/export-table.ts';
import type { OffsetRange, RecordSlice } from './encoder.ts';
import type { ExportCounters } from './export-status.ts';
import { decodeWatermark, type ExportWatermark, encodeWatermark } from './export-watermark.ts';
import { type FoundOffsets, findOffsets, mayHaveOffsets } from './found-offsets.ts';
import type { LiveFile } from './live-files.ts';
import { readRejects } from './read-rejects.ts';
import { rejectFingerprint } from './reject-fingerprint.ts';
import { TableAppender } from './table-appender.ts';

export interface RejectsTableOptions {
  readonly table: ExportTable;
  readonly files: () => AsyncIterable<LiveFile>;
  readonly counters: ExportCounters;
}

export class RejectsTable {
  readonly table: ExportTable;
  /** Offsets that are here and that the other table is still to pass. Some may be those of other records. */
  readonly rejected: ReadonlyMap<number, readonly OffsetRange[]>;
  readonly #appender: TableAppender;
  readonly #options: RejectsTableOptions;
  #files: DataFile[] = [];
  /** Belongs to an append of the other table. */
  #request: (AppendRequest & { isAppended: boolean }) | undefined;

  /** `current` is where the other table stands. Undefined: another exporter is at it. */
  static async open(options: RejectsTableOptions, current: ExportWatermark): Promise<RejectsTable | undefined> {
    const { table, files } = options;
    await table.refresh();
    const appender = new TableAppender(table);
    const found = table.watermark === undefined ? undefined : decodeWatermark(table.watermark);
    const before = found?.topicId === current.topicId ? found : undefined;
    const { clusterId, exporterId } = current;
    // An empty append keeps an earlier exporter, whose rejects would not be seen here, from appending more.
    const watermark = encodeWatermark({ ...(before ?? current), clusterId, exporterId });
    if ((await appender.append({ files: [], watermark })) === 'overtaken') return undefined;
    const nextOf = (partition: number): number => current.next.get(partition)?.offset ?? 0;
    const isAhead = [...(before?.next ?? [])].some(([partition, { offset }]) => offset > nextOf(partition));
    const inFiles = new Map<number, FoundOffsets>();
    if (isAhead) await findOffsets(files(), inFiles);
    // An earlier topic of this name may have had the same records, and its rejects do not stand for these.
    const endOf = (partition: number): number =>
      current.earlier.length === 0 ? Number.POSITIVE_INFINITY : (before?.next.get(partition)?.offset ?? 0);
    // Those that somebody deleted meanwhile are not to come back either.
    const rejected = [...inFiles].map(
      ([partition, { all }]) =>
        [partition, all.surplusIn({ from: nextOf(partition), to: endOf(partition) }, [])] as const,
    );
    return new RejectsTable(options, appender, new Map(rejected));
  }

  private constructor(
    options: RejectsTableOptions,
    appender: TableAppender,
    rejected: ReadonlyMap<number, readonly OffsetRange[]>,
  ) {
    this.table = options.table;
    this.rejected = rejected;
    this.#appender = appender;
    this.#options = options;
  }

  /** Of the rejects at the offsets of `slices`. */
  async fingerprintsIn(slices: readonly RecordSlice[]): Promise<ReadonlySet<string>> {
    const wanted = new Map<number, OffsetRange>();
    for (const { partition, from, to } of slices) {
      const ranges = this.rejected.get(partition)?.filter((range) => range.from < to && range.to > from) ?? [];
      if (ranges.length > 0) wanted.set(partition, { from, to: Math.min(to, ranges.at(-1)!.to) });
    }
    const fingerprints = new Set<string>();
    if (wanted.size === 0) return fingerprints;
    for await (const file of this.#options.files()) {
      if (!mayHaveOffsets(file, wanted)) continue;
      for await (const rejects of readRejects(file)) {
        for (const reject of rejects) {
          const { from = 0, to = 0 } = wanted.get(reject.partition) ?? {};
          if (reject.offset >= from && reject.offset < to) fingerprints.add(rejectFingerprint(reject));
        }
      }
    }
    return fingerprints;
  }

  add(files: readonly DataFile[]): void {
    this.#files.push(...files);
  }

  /** What was added since the last append. */
  takeFiles(): readonly DataFile[] {
    const files = this.#files;
    this.#files = [];
    return files;
  }

  /** What was added belongs to the append of the other table with this watermark; given again, it is settled what became of it. */
  async append(watermark: Watermark): Promise<AppendOutcome> {
    if (this.#request?.watermark !== watermark) {
      const files = this.takeFiles();
      this.#request = { files, watermark, isAppended: files.length === 0 };
    }
    const request = this.#request;
    if (request.isAppended) return 'appended';
    if ((await this.#appender.append(request)) === 'overtaken') return 'overtaken';
    request.isAppended = true;
    for (const { recordCount } of request.files) this.#options.counters.rejects += recordCount;
    return 'appended';
  }
}
