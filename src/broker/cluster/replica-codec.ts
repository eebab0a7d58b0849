/** The stored format of replica assignments and deletion markers. */
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { brokerId, groupId, replicaId } from '../../std/brands.ts';
import type { ReplicaPlacement, Tombstone } from './metadata-image.ts';

export function writeReplica(writer: ByteWriter, replica: ReplicaPlacement): void {
  writer.int64(replica.replicaId);
  writer.uvarint(replica.brokerId);
  writer.compactString(replica.storeId);
}

export function readReplica(reader: ByteReader): ReplicaPlacement {
  return {
    replicaId: replicaId(reader.int64()),
    brokerId: brokerId(reader.uvarint()),
    storeId: reader.compactString(),
  };
}

export function writeTombstone(writer: ByteWriter, tombstone: Tombstone): void {
  writeReplica(writer, tombstone);
  writer.int64(tombstone.groupId);
}

export function readTombstone(reader: ByteReader): Tombstone {
  return { ...readReplica(reader), groupId: groupId(reader.int64()) };
}
