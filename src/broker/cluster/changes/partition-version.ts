import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';

/** For optimistic concurrency: a command is rejected if the partition's version has changed. */
export interface PartitionVersion {
  readonly topicId: string;
  readonly partition: number;
  readonly version: number;
}

export function writePartitionVersion(writer: ByteWriter, at: PartitionVersion): void {
  writer.uuid(at.topicId);
  writer.uvarint(at.partition);
  writer.uvarint(at.version);
}

export function readPartitionVersion(reader: ByteReader): PartitionVersion {
  return { topicId: reader.uuid(), partition: reader.uvarint(), version: reader.uvarint() };
}
