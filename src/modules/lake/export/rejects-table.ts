/**
 * The dead-letter table `TOPIC__rejects`. It is committed before the main table. If an exporter stops between the two
 * commits, the next one finds these pending rejects and skips their records, even if they fit the schema by then.
 */
import type { DataFile } from '../../../iceberg/data-file.ts';
import type { AppendOutcome, AppendRequest, ExportTable } from '../../../iceberg/export-table.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import type { RecordSlice } from './encoder.ts';
import { checkTopicExists } from './export-error.ts';
import type { ExportCounters } from './export-status.ts';
import { decodeWatermark, type ExportWatermark, encodeWatermark, type NextOffset } from './export-watermark.ts';
import { earlierIn } from './exported-rows.ts';
import { type FoundOffsets, findOffsets, mayHaveOffsets } from './found-offsets.ts';
import type { LiveFile } from './live-files.ts';
import { readRejects } from './read-rejects.ts';
import { rejectFingerprint } from './reject-fingerprint.ts';
import { TableAppender } from './table-appender.ts';
import type { RecordSource } from './topic-cursor.ts';

export interface RejectsTableOptions {
  readonly table: ExportTable;
  readonly files: () => AsyncIterable<LiveFile>;
  readonly counters: ExportCounters;
  readonly source: Pick<RecordSource, 'exists'>;
}

/** Rejects from earlier exporters beyond the main table's watermark, by partition. */
interface Pending {
  readonly ends: ReadonlyMap<number, NextOffset>;
  /** The offsets that cannot belong to an earlier topic with the same name. */
  readonly certain: ReadonlyMap<number, readonly OffsetRange[]>;
}

interface Append extends AppendRequest {
  /** The watermark of the main table's append that follows this one. */
  readonly precedes: ExportWatermark;
  isAppended: boolean;
}

export class RejectsTable {
  readonly table: ExportTable;
  readonly pending: Pending;
  readonly #appender: TableAppender;
  readonly #options: RejectsTableOptions;
  #files: DataFile[] = [];
  #append: Append | undefined;
  #appends = 0;

  /** `current` is the main table's watermark. Returns undefined if another exporter is active. */
  static async open(options: RejectsTableOptions, current: ExportWatermark): Promise<RejectsTable | undefined> {
    const { table, files, source } = options;
    await table.refresh();
    const appender = new TableAppender(table);
    const found = table.watermark === undefined ? undefined : decodeWatermark(table.watermark);
    const before = found?.topicId === current.topicId ? found : current;
    // The other topic may be our successor, whose watermark must stay.
    if (found !== undefined && found !== before) checkTopicExists(await source.exists());
    const { clusterId, exporterId } = current;
    // An empty append fences earlier exporters, whose later rejects would be missed here.
    const watermark = encodeWatermark({ ...before, clusterId, exporterId });
    if ((await appender.append({ files: [], watermark })) === 'overtaken') return undefined;
    // If the topic still exists, its successor's fence comes after ours. Without a metadata quorum, the export goes on.
    checkTopicExists((await source.exists()) ?? true);
    return new RejectsTable(options, appender, await findPending(files, before, current));
  }

  private constructor(options: RejectsTableOptions, appender: TableAppender, pending: Pending) {
    this.table = options.table;
    this.pending = pending;
    this.#appender = appender;
    this.#options = options;
  }

  /** The fingerprints of the pending rejects at the offsets of `slices`. */
  async fingerprintsIn(slices: readonly RecordSlice[]): Promise<ReadonlySet<string>> {
    const wanted = new Map<number, OffsetRange>();
    for (const { partition, from, to } of slices) {
      const end = this.pending.ends.get(partition)?.offset ?? 0;
      if (from < end) wanted.set(partition, { from, to: Math.min(to, end) });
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

  /** Removes and returns the files added since the last append. */
  takeFiles(): readonly DataFile[] {
    const files = this.#files;
    this.#files = [];
    return files;
  }

  /** Commits the added files before the main table gets `watermark`. Idempotent for the same `watermark` object. */
  async append(watermark: ExportWatermark): Promise<AppendOutcome> {
    if (this.#append?.precedes !== watermark) this.#append = this.#newAppend(watermark);
    const append = this.#append;
    if (append.isAppended) return 'appended';
    if ((await this.#appender.append(append)) === 'overtaken') return 'overtaken';
    append.isAppended = true;
    for (const { recordCount } of append.files) this.#options.counters.rejects += recordCount;
    return 'appended';
  }

  #newAppend(precedes: ExportWatermark): Append {
    // The next exporter looks for pending rejects only up to these offsets, so they must not go back.
    const ahead = [...this.pending.ends].filter(([partition, { offset }]) => offset > offsetIn(precedes, partition));
    const next = new Map([...precedes.next, ...ahead]);
    // An append is recognised by its watermark, and two may have the same offsets.
    const exporterId = `${precedes.exporterId}.${++this.#appends}`;
    const files = this.takeFiles();
    const watermark = encodeWatermark({ ...precedes, exporterId, next });
    return { files, watermark, precedes, isAppended: files.length === 0 };
  }
}

async function findPending(
  files: RejectsTableOptions['files'],
  rejects: ExportWatermark,
  current: ExportWatermark,
): Promise<Pending> {
  const ahead = [...rejects.next].filter(([partition, { offset }]) => offset > offsetIn(current, partition));
  const inFiles = new Map<number, FoundOffsets>();
  if (ahead.length > 0) await findOffsets(files(), inFiles);
  const ends = new Map<number, NextOffset>();
  const certain = new Map<number, readonly OffsetRange[]>();
  for (const [partition, end] of ahead) {
    // Rows that another engine has deleted count too: they must not come back.
    const found = inFiles.get(partition)?.all;
    const range = { from: offsetIn(current, partition), to: end.offset };
    if (found === undefined || found.surplusIn(range, []).length === 0) continue;
    const earlier = earlierIn(current).filter((each) => each.partition === partition);
    ends.set(partition, end);
    certain.set(partition, found.surplusIn(range, earlier));
  }
  return { ends, certain };
}

function offsetIn({ next }: ExportWatermark, partition: number): number {
  return next.get(partition)?.offset ?? 0;
}
