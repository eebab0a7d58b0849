/**
 * The verified segments of an unfinished snapshot transfer. They hold committed batches, so any leader can continue
 * after them. A file next to them lists what is synced, and a restart keeps that much:
 *
 *     copy = CRC-32C uint32 of the rest | version int8 (0) | index int64 | term int64 | total bytes int64
 *            | count int32 × (segment as in a checkpoint | gapsTo int64)
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { readFile } from '../../../std/read-file.ts';
import { replaceFile } from '../../../std/replace-file.ts';
import { LogSegment, type SegmentDescription } from '../log/log-segment.ts';
import type { PartitionResources } from '../log/partition-resources.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { readSegmentRow, writeSegmentRow } from '../partition-checkpoint.ts';
import type { KeptRange } from './catch-up-codec.ts';

export const COPY_FILE = 'copy';
const VERSION = 0;
const CHECKSUM_BYTES = 4;

interface SavedCopy extends Pick<KeptRange, 'index' | 'term'> {
  readonly totalBytes: number;
  readonly segments: readonly SegmentDescription[];
}

export class PartialCopy {
  /** Contiguous. The last one takes further batches. */
  readonly segments: LogSegment[] = [];
  /** Those of the latest snapshot that batches came from. */
  index = 0;
  term = 0;
  /** Its size when it is complete. 0 if the leader has not said. */
  totalBytes = 0;
  readonly #resources: PartitionResources;
  readonly #log: SegmentedLog;
  #hasFile = false;

  constructor(resources: PartitionResources, log: SegmentedLog) {
    this.#resources = resources;
    this.#log = log;
  }

  /** Undefined if no copy was saved, if its files are not intact, or if the log has come to include its offsets. */
  static async load(
    resources: PartitionResources,
    log: SegmentedLog,
    endOffset: number,
  ): Promise<PartialCopy | undefined> {
    const bytes = await readFile(resources.disk, `${log.directory}/${COPY_FILE}`);
    const saved = bytes && decode(bytes);
    if (saved === undefined || (saved.segments[0]?.baseOffset ?? -1) < endOffset) return undefined;
    const segments = saved.segments.map((description) => new LogSegment(log.directory, description));
    for (const { logPath, sizeBytes } of segments)
      if (((await resources.disk.sizeOf(logPath)) ?? -1) < sizeBytes) return undefined;
    for (const segment of segments.slice(0, -1)) segment.isSealed = true;
    const copy = Object.assign(new PartialCopy(resources, log), { ...saved, segments });
    copy.#hasFile = true;
    return copy;
  }

  get sizeBytes(): number {
    return this.segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** The disk space that it still needs. */
  get missingBytes(): number {
    return Math.max(0, this.totalBytes - this.sizeBytes);
  }

  /** Undefined while it is empty. */
  get range(): KeptRange | undefined {
    const { segments, index, term } = this;
    return segments[0] && { from: segments[0].baseOffset, to: segments.at(-1)!.nextOffset, index, term };
  }

  /** Syncs the segments, which must be written. Call in the log's exclusive section, like the next method. */
  async save(): Promise<void> {
    const { files, directory } = this.#log;
    const segments = await this.#log.sync({
      segments: this.segments.map((segment) => ({ segment, description: segment.describe() })),
    });
    await files.syncNames();
    this.#hasFile = true;
    await replaceFile(this.#resources.disk, `${directory}/${COPY_FILE}`, encode({ ...this, segments }));
  }

  /** Removes the segments that end at or below `offset`, which must be less than the end of the last. */
  async dropBelow(offset: number): Promise<void> {
    const dropped = this.segments.splice(
      0,
      this.segments.findIndex(({ nextOffset }) => nextOffset > offset),
    );
    if (dropped.length > 0 && this.#hasFile) await this.save();
    for (const segment of dropped) await this.#log.files.discard(segment);
  }

  /** Its files are removed before the log's next write, which may reuse their names. */
  abandon(): void {
    this.#log.files.abandon(this.segments, this.#hasFile ? COPY_FILE : undefined);
  }

  /** The log has taken the segments. A restart needs the list until a checkpoint names them. */
  didComplete(): void {
    if (this.#hasFile) this.#log.files.removeAfterCheckpoint(COPY_FILE);
  }
}

function encode({ index, term, totalBytes, segments }: SavedCopy): Uint8Array {
  const writer = new ByteWriter();
  writer.uint32(0);
  writer.int8(VERSION);
  for (const value of [index, term, totalBytes]) writer.int64(value);
  writer.int32(segments.length);
  for (const segment of segments) {
    writeSegmentRow(writer, segment);
    writer.int64(segment.gapsTo ?? 0);
  }
  const bytes = Buffer.concat(writer.finish());
  bytes.writeUInt32BE(crc32c(bytes.subarray(CHECKSUM_BYTES)));
  return bytes;
}

function decode(bytes: Uint8Array): SavedCopy | undefined {
  if (bytes.length <= CHECKSUM_BYTES) return undefined;
  const reader = new ByteReader(bytes);
  if (reader.uint32() !== crc32c(bytes.subarray(CHECKSUM_BYTES)) || reader.int8() !== VERSION) return undefined;
  const facts = { index: reader.int64(), term: reader.int64(), totalBytes: reader.int64() };
  const readRow = (): SegmentDescription => ({ ...readSegmentRow(reader), gapsTo: reader.int64() });
  return { ...facts, segments: Array.from({ length: reader.int32() }, readRow) };
}
