/** New files that replace adjacent segments. They roll at `segment.bytes`, because rewritten batches may grow. */
import { LogSegment } from '../log/log-segment.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { storedBaseOffset, storedMaxTimestampMs, storedNextOffset } from '../log/stored-batch.ts';

/** Retention has deleted the segment, so it does not matter what replaces it. */
export function isExpired(log: SegmentedLog, segment: LogSegment): boolean {
  return segment.nextOffset <= log.startOffset;
}

export class ReplacementSegments {
  readonly #log: SegmentedLog;
  readonly #originals: readonly LogSegment[];
  readonly #generation: number;
  readonly gapsTo: number;
  readonly #segments: { readonly segment: LogSegment; unwritten: Uint8Array[] }[] = [];
  #isInLog = false;
  sizeBytes = 0;
  unwrittenBytes = 0;

  /** Records below `compactedTo` may be missing from the new files. */
  constructor(log: SegmentedLog, originals: readonly LogSegment[], compactedTo: number) {
    this.#log = log;
    this.#originals = originals;
    const { nextOffset } = originals.at(-1)!;
    this.#generation = log.nextGeneration(originals);
    this.gapsTo = Math.max(Math.min(compactedTo, nextOffset), ...originals.map(({ gapsTo }) => gapsTo));
    this.#begin(originals[0]!.baseOffset);
  }

  add(batch: Uint8Array): void {
    const { segmentBytes, indexIntervalBytes } = this.#log.settings;
    const { sizeBytes } = this.#segments.at(-1)!.segment;
    if (sizeBytes > 0 && sizeBytes + batch.length > segmentBytes) this.#begin(storedBaseOffset(batch, 0));
    const { segment, unwritten } = this.#segments.at(-1)!;
    segment.didAppend(batch.length, storedNextOffset(batch, 0), storedMaxTimestampMs(batch, 0), indexIntervalBytes);
    unwritten.push(batch);
    this.sizeBytes += batch.length;
    this.unwrittenBytes += batch.length;
  }

  /** Resolves to false if the log was closed, or if an original segment was replaced or all have expired. */
  write(): Promise<boolean> {
    const log = this.#log;
    return log.exclusive(async () => {
      if (log.isClosed || this.#remaining.length === 0 || this.#remaining.some(({ isDropped }) => isDropped))
        return false;
      for (const part of this.#segments) {
        // A segment without batches has a file, too.
        if (part.unwritten.length === 0 && part.segment.hasFile) continue;
        await log.files.appendToSegment(part.segment, part.unwritten);
        part.segment.writtenBytes = part.segment.sizeBytes;
        part.unwritten = [];
      }
      this.unwrittenBytes = 0;
      return true;
    });
  }

  /** Writes the rest and puts the new segments into the log. False as for {@link write}. */
  async commit(): Promise<boolean> {
    if (!(await this.write())) return false;
    this.#end(this.#originals.at(-1)!.nextOffset);
    const segments = this.#segments.map(({ segment }) => segment);
    this.#isInLog = await this.#log.exclusive(() => Promise.resolve(this.#log.replace(this.#remaining, segments)));
    return this.#isInLog;
  }

  /** Removes the files, unless they were committed. */
  async discard(): Promise<void> {
    const log = this.#log;
    if (this.#isInLog || log.isClosed) return;
    await log.exclusive(async () => {
      for (const { segment } of this.#segments) if (segment.hasFile) await log.files.discard(segment);
    });
  }

  get #remaining(): LogSegment[] {
    return this.#originals.filter((segment) => !isExpired(this.#log, segment));
  }

  #begin(baseOffset: number): void {
    this.#end(baseOffset);
    const segment = new LogSegment(this.#log.directory, {
      baseOffset,
      createdTimeMs: this.#originals.at(-1)!.createdTimeMs,
      gapsTo: this.gapsTo,
      generation: this.#generation,
    });
    this.#segments.push({ segment, unwritten: [] });
  }

  #end(nextOffset: number): void {
    const segment = this.#segments.at(-1)?.segment;
    if (segment === undefined) return;
    segment.nextOffset = nextOffset;
    segment.seal();
  }
}
