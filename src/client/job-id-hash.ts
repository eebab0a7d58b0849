import { hash } from 'node:crypto';
import { ID_HASH_BYTES } from '../kafka-protocol/id-claims.ts';

/** One character for each byte. It covers the key, because jobs with different keys may be in different partitions. */
export function jobIdHash(id: string, key: Uint8Array | null): string {
  const text = `${key?.length ?? -1} ${id}`;
  return hash('sha256', key === null ? text : Buffer.concat([Buffer.from(text), key]), 'binary').slice(
    0,
    ID_HASH_BYTES,
  );
}
