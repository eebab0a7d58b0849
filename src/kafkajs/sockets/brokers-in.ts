import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { Address } from './open-socket.ts';

const FIRST_FLEXIBLE_VERSION = 9;
const BROKER_BYTES_MIN = 10;

/** The brokers in a Metadata response, or none if it cannot be read. Its topics, which may be many, are not decoded. */
export function brokersIn(response: Uint8Array, version: number): Address[] {
  if (version >= FIRST_FLEXIBLE_VERSION) return [];
  const reader = new ByteReader(response);
  const text = (): string => reader.utf8(Math.max(0, reader.stringLength()));
  try {
    // The correlation id and the throttle time come first. A broker has an id, a host, a port and a rack.
    reader.skip(version >= 3 ? 8 : 4);
    return Array.from({ length: reader.arrayCount(BROKER_BYTES_MIN) }, () => {
      reader.int32();
      const address = { host: text(), port: reader.int32() };
      if (version >= 1) text();
      return address;
    });
  } catch {
    return [];
  }
}
