/**
 * Checkpoints are WAL frames, and partition files mean little without them. So the data directory keeps a copy of the
 * checkpoints and of the cluster metadata (docs/internals/partition-format.md).
 */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { assert } from '../../std/assert.ts';
import { type ReplicaId, replicaId } from '../../std/brands.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Disk } from '../../std/disk.ts';
import { readFile } from '../../std/read-file.ts';
import { replaceFile } from '../../std/replace-file.ts';
import { readList, writeList } from '../cluster/metadata/list-codec.ts';

export const COPY_FILE = 'checkpoints';
/** The copy has this name from a graceful stop until the next start. */
export const FINAL_COPY_FILE = 'checkpoints.final';
/** The salvaged checkpoints, from the creation of the new WAL until all replicas are back in service. */
export const RUNNING_SALVAGE_FILE = 'salvage.running';

const VERSION = 0;
const CHECKSUM_BYTES = 4;

export interface CopiedReplica {
  readonly replicaId: ReplicaId;
  readonly currentTerm: number;
  /** A partition's checkpoint, or empty if it has none. For the metadata, its membership and its whole state. */
  readonly payload: Uint8Array;
}

export interface CheckpointCopy {
  /** The checkpoints have everything that this broker acknowledged. */
  readonly isFinal: boolean;
  readonly metadata: CopiedReplica;
  readonly partitions: readonly CopiedReplica[];
}

/** Replaces the file atomically, and returns its size. */
export async function writeCopy(disk: Disk, name: string, copy: CheckpointCopy): Promise<number> {
  const writer = new ByteWriter();
  writer.int8(VERSION);
  writer.bool(copy.isFinal);
  writeList(writer, [copy.metadata, ...copy.partitions], (each) => {
    writer.int64(each.replicaId);
    writer.int64(each.currentTerm);
    writer.int32(each.payload.length);
    writer.raw(each.payload);
  });
  const bytes = Buffer.concat([new Uint8Array(CHECKSUM_BYTES), ...writer.finish()]);
  bytes.writeUInt32BE(crc32c(bytes.subarray(CHECKSUM_BYTES)));
  await replaceFile(disk, name, bytes, { failsWithoutSpace: true });
  return bytes.length;
}

/** Undefined if the file is missing or corrupt. */
export async function readCopy(disk: Disk, name: string): Promise<CheckpointCopy | undefined> {
  const bytes = await readFile(disk, name);
  if (bytes === undefined || bytes.length <= CHECKSUM_BYTES) return undefined;
  const reader = new ByteReader(bytes);
  if (reader.uint32() !== crc32c(bytes.subarray(CHECKSUM_BYTES))) return undefined;
  assert(reader.int8() === VERSION, `${name} was written by a newer version`);
  // A start only renames the final copy, which needs no space.
  const isFinal = reader.bool() && name !== COPY_FILE;
  const [metadata, ...partitions] = readList(reader, () => ({
    replicaId: replicaId(reader.int64()),
    currentTerm: reader.int64(),
    payload: reader.view(reader.int32()),
  }));
  return { isFinal, metadata: metadata!, partitions };
}
