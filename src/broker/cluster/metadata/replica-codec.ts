/** The stored format of replica assignments and deletion markers. */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { brokerId, groupId, replicaId } from '../../../std/brands.ts';
import type { DeletionMarker, ReplicaPlacement } from './metadata-image.ts';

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

export function writeDeletionMarker(writer: ByteWriter, marker: DeletionMarker): void {
  writeReplica(writer, marker);
  writer.int64(marker.groupId);
}

export function readDeletionMarker(reader: ByteReader): DeletionMarker {
  return { ...readReplica(reader), groupId: groupId(reader.int64()) };
}
