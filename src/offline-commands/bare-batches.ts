/** Reads the log of a replica whose checkpoint is lost, so that it is unknown which files belong to it. */
import type { LogFile } from '../broker/salvage/log-file.ts';
import { intactBatches } from '../broker/salvage/replica-files.ts';
import type { RecordBatch } from '../kafka-protocol/record-batch.ts';
import type { Disk } from '../std/disk.ts';

interface Observer {
  /** Also gets the batches that another file has supplied. */
  onRead(batch: RecordBatch): void;
  /** A gap follows that does not show that the records before it were compacted. */
  onHole(): void;
}

/** Yields each offset once, in order. */
export async function* bareBatches(
  disk: Disk,
  files: readonly LogFile[],
  observer?: Observer,
): AsyncGenerator<RecordBatch> {
  let nextOffset = 0;
  // The files of a snapshot transfer have generation 0, so only their gaps show a compaction.
  let isCompacted = files.some(({ generation }) => generation > 0);
  /** The file of the last batch, and how much of it follows that batch. */
  let last: { readonly file: LogFile; readonly unreadBytes: number } | undefined;
  for (const left = [...files]; left.length > 0;) {
    // An interrupted compaction leaves files that overlap. Only the originals have the markers of their records.
    const adjacent = left.findIndex(({ baseOffset }) => baseOffset === nextOffset);
    const file = left.splice(Math.max(0, adjacent), 1)[0]!;
    let unreadBytes = file.sizeBytes;
    for await (const batch of intactBatches(disk, file)) {
      observer?.onRead(batch);
      unreadBytes -= batch.sizeBytes;
      if (batch.baseOffset < nextOffset) continue;
      isCompacted ||= batch.baseOffset > Math.max(nextOffset, file.baseOffset);
      if (batch.baseOffset > nextOffset && last !== undefined && last.file !== file) {
        const wasReplaced = last.file.generation === 0 && file.baseOffset < nextOffset;
        if (last.unreadBytes > 0 || wasReplaced || !isCompacted) observer?.onHole();
      }
      nextOffset = batch.lastOffset + 1;
      last = { file, unreadBytes };
      yield batch;
    }
  }
}
