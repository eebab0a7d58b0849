import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { type BrokerId, brokerId } from '../../../std/brands.ts';

export interface BrokerEndpoints {
  readonly brokerId: BrokerId;
  /** The data directory's id, in hex. */
  readonly storeId: string;
  /** Kafka endpoint as advertised. */
  readonly host: string;
  readonly port: number;
  readonly raftHost: string;
  readonly raftPort: number;
  readonly rack: string | null;
  /** broker.host, or null without one. Undefined in a registration from before the feature level that stores it. */
  readonly brokerHost?: string | null | undefined;
}

export function writeEndpoints(writer: ByteWriter, broker: BrokerEndpoints): void {
  writer.uvarint(broker.brokerId);
  writer.compactString(broker.storeId);
  writer.compactString(broker.host);
  writer.int32(broker.port);
  writer.compactString(broker.raftHost);
  writer.int32(broker.raftPort);
  writer.bool(broker.rack !== null);
  if (broker.rack !== null) writer.compactString(broker.rack);
}

export function readEndpoints(reader: ByteReader): BrokerEndpoints {
  return {
    brokerId: brokerId(reader.uvarint()),
    storeId: reader.compactString(),
    host: reader.compactString(),
    port: reader.int32(),
    raftHost: reader.compactString(),
    raftPort: reader.int32(),
    rack: reader.bool() ? reader.compactString() : null,
  };
}

export function writeBrokerHost(writer: ByteWriter, brokerHost: string | null): void {
  writer.compactString(brokerHost ?? '');
}

export function readBrokerHost(reader: ByteReader): string | null {
  return reader.compactString() || null;
}
