/** Reads the partition files of a data directory without a running broker. */
import { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Disk } from '../../std/disk.ts';
import { readFile, readIfReadable } from '../../std/read-file.ts';
import { STORED_BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import { LogSegment } from '../partition/log/log-segment.ts';
import { PartitionDamageError } from '../partition/log/partition-damage-error.ts';
import { BATCH_HEADER_BYTES, storedBatchFlaw, storedSizeBytes } from '../partition/log/stored-batch.ts';
import {
  decodePartitionState,
  type PartitionCheckpoint,
  type PartitionState,
} from '../partition/partition-checkpoint.ts';
import { type LogFile, openLog } from './log-file.ts';

const READ_BYTES = 2 ** 20;

/** Ends at the first batch that is torn, corrupt or unreadable. */
export async function* intactBatches(disk: Disk, log: LogFile, from = 0): AsyncGenerator<RecordBatch> {
  const { sizeBytes } = log;
  await using file = await openLog(disk, log);
  // A bad sector also fails a read that only looks ahead to it.
  const read = async (position: number, length: number): Promise<Uint8Array | undefined> =>
    (await readIfReadable(file, position, Math.max(length, READ_BYTES))) ?? readIfReadable(file, position, length);
  let bytes: Uint8Array | undefined = new Uint8Array(0);
  for (let position = from; position + BATCH_HEADER_BYTES <= sizeBytes;) {
    if (bytes.length < BATCH_HEADER_BYTES) bytes = await read(position, BATCH_HEADER_BYTES);
    if (bytes === undefined) return;
    const batchBytes: number = storedSizeBytes(bytes, 0);
    if (batchBytes > STORED_BATCH_BYTES_MAX) return;
    if (bytes.length < batchBytes) bytes = await read(position, batchBytes);
    if (bytes === undefined || storedBatchFlaw(bytes, 0, bytes.length) !== undefined) return;
    yield RecordBatch.at(bytes, 0)!;
    bytes = bytes.subarray(batchBytes);
    position += batchBytes;
  }
}

/** Returns the damage if a file that the checkpoint names is missing or short, or if its state is corrupt. */
export async function checkedState(
  disk: Disk,
  directory: string,
  { state: stored }: PartitionCheckpoint,
): Promise<PartitionState | PartitionDamageError> {
  const bytes = stored.kind === 'inline' ? stored.bytes : await readFile(disk, `${directory}/${stored.name}`);
  if (stored.kind === 'file' && (bytes === undefined || crc32c(bytes) !== stored.checksum)) {
    return new PartitionDamageError(`${directory}/${stored.name}`, 'the file is missing or has changed');
  }
  const state = decodePartitionState(bytes!);
  for (const segment of state.segments) {
    const { logPath } = new LogSegment(directory, segment);
    if (((await disk.sizeOf(logPath)) ?? -1) < segment.sizeBytes)
      return new PartitionDamageError(logPath, 'the file is missing or truncated');
  }
  return state;
}
