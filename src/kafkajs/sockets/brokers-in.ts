import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { Address } from './open-socket.ts';

const FIRST_FLEXIBLE_VERSION = 9;
const BROKER_BYTES_MIN = 10;

/** The brokers in a Metadata response, or none if it cannot be read. Its topics, which may be many, are not decoded. */
export function brokersIn(response: Uint8Array, version: number): Address[] {
  const isFlexible = version >= FIRST_FLEXIBLE_VERSION;
  const reader = new ByteReader(response);
  const text = (): string => reader.utf8(Math.max(0, isFlexible ? reader.compactLength() : reader.stringLength()));
  try {
    // The correlation id and the throttle time come first. A broker has an id, a host, a port and a rack.
    reader.int32();
    if (isFlexible) reader.skipTaggedFields();
    if (version >= 3) reader.int32();
    const length = isFlexible ? reader.compactArrayCount(BROKER_BYTES_MIN) : reader.arrayCount(BROKER_BYTES_MIN);
    return Array.from({ length }, () => {
      reader.int32();
      const address = { host: text(), port: reader.int32() };
      if (version >= 1) text();
      if (isFlexible) reader.skipTaggedFields();
      return address;
    });
  } catch {
    return [];
  }
}
