/**
 * Segments keep records that were deleted, and only the WAL has the log starts. So the data directory lists what is
 * deleted, for `flotilla recover --from-files` (docs/internals/partition-format.md).
 */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { assert } from '../../std/assert.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Disk } from '../../std/disk.ts';
import { readFile } from '../../std/read-file.ts';
import { readList, writeList } from '../cluster/metadata/list-codec.ts';
import type { LogStart } from '../partition/log-start.ts';

export const DELETIONS_FILE = 'deletions';

const VERSION = 0;
const CHECKSUM_BYTES = 4;

export interface Deletions {
  readonly logStarts: readonly LogStart[];
  readonly deletedTopicIds: readonly string[];
}

const NOTHING: Deletions = { logStarts: [], deletedTopicIds: [] };

export function encodeDeletions({ logStarts, deletedTopicIds }: Deletions): Uint8Array {
  const writer = new ByteWriter();
  writer.int8(VERSION);
  writeList(writer, logStarts, ({ replicaId, topicId, partition, offset, term }) => {
    writer.int64(replicaId);
    writer.uuid(topicId);
    writer.int32(partition);
    writer.int64(offset);
    writer.int64(term);
  });
  writeList(writer, deletedTopicIds, (topicId) => writer.uuid(topicId));
  const bytes = Buffer.concat([new Uint8Array(CHECKSUM_BYTES), ...writer.finish()]);
  bytes.writeUInt32BE(crc32c(bytes.subarray(CHECKSUM_BYTES)));
  return bytes;
}

/** The lists are empty if the file is missing or corrupt. */
export async function readDeletions(disk: Disk): Promise<Deletions> {
  const bytes = await readFile(disk, DELETIONS_FILE);
  if (bytes === undefined || bytes.length <= CHECKSUM_BYTES) return NOTHING;
  const reader = new ByteReader(bytes);
  if (reader.uint32() !== crc32c(bytes.subarray(CHECKSUM_BYTES))) return NOTHING;
  assert(reader.int8() === VERSION, `The file ${DELETIONS_FILE} was written by a newer version`);
  const logStarts = readList(reader, () => ({
    replicaId: reader.int64(),
    topicId: reader.uuid(),
    partition: reader.int32(),
    offset: reader.int64(),
    term: reader.int64(),
  }));
  return { logStarts, deletedTopicIds: readList(reader, () => reader.uuid()) };
}
