import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { type BrokerId, brokerId } from '../../../std/brands.ts';
import { readList, writeList } from '../metadata/list-codec.ts';

/** Brokers of each partition, preferred leader first. */
export type PartitionBrokers = readonly (readonly BrokerId[])[];

export function writePartitionBrokers(writer: ByteWriter, partitions: PartitionBrokers): void {
  writeList(writer, partitions, (brokers) => writeBrokerIds(writer, brokers));
}

export function readPartitionBrokers(reader: ByteReader): BrokerId[][] {
  return readList(reader, () => readBrokerIds(reader));
}

export function writeBrokerIds(writer: ByteWriter, ids: readonly BrokerId[]): void {
  writeList(writer, ids, (id) => writer.uvarint(id));
}

export function readBrokerIds(reader: ByteReader): BrokerId[] {
  return readList(reader, () => brokerId(reader.uvarint()));
}
