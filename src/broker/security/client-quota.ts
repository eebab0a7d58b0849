import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';

/** Pairs of type (`user`, `client-id`, `ip`) and name, sorted by type. A null name is the default entity. */
export type QuotaEntity = readonly (readonly [type: string, name: string | null])[];

export interface ClientQuota {
  readonly entity: QuotaEntity;
  /** By key, such as `producer_byte_rate`. Sorted. */
  readonly limits: readonly (readonly [key: string, limit: number])[];
}

export function quotaKey(entity: QuotaEntity): string {
  return JSON.stringify(entity);
}

export function writeQuota(writer: ByteWriter, { entity, limits }: ClientQuota): void {
  writer.uvarint(entity.length);
  for (const [type, name] of entity) {
    writer.compactString(type);
    writer.bool(name !== null);
    if (name !== null) writer.compactString(name);
  }
  writer.uvarint(limits.length);
  for (const [key, limit] of limits) {
    writer.compactString(key);
    // The shortest text that round-trips.
    writer.compactString(String(limit));
  }
}

export function readQuota(reader: ByteReader): ClientQuota {
  return {
    entity: Array.from({ length: reader.uvarint() }, () => [
      reader.compactString(),
      reader.bool() ? reader.compactString() : null,
    ]),
    limits: Array.from({ length: reader.uvarint() }, () => [reader.compactString(), Number(reader.compactString())]),
  };
}

export function skipQuota(reader: ByteReader): void {
  for (let left = reader.uvarint(); left > 0; left--) {
    reader.skipCompactString();
    if (reader.bool()) reader.skipCompactString();
  }
  for (let left = 2 * reader.uvarint(); left > 0; left--) reader.skipCompactString();
}
