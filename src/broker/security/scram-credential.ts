import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';

/** Byte fields are hex, because brokers exchange credentials as JSON. */
export interface ScramCredential {
  readonly user: string;
  /** Kafka's code: 1 is SCRAM-SHA-256, 2 is SCRAM-SHA-512. */
  readonly mechanism: number;
  readonly iterations: number;
  readonly salt: string;
  readonly storedKey: string;
  readonly serverKey: string;
  /** Survives a password change but not a deletion, so sessions end even if the user is created again. */
  readonly id: string;
}

/** Fewer iterations are too easy to brute-force, and more are too slow for clients. */
const ITERATIONS = { min: 4_096, max: 16_384 };
const NAME_LENGTH_MAX = 1_024;
/** Reserved names, which have a special meaning in ACLs. */
const RESERVED_NAMES: readonly string[] = ['', '*', 'ANONYMOUS'];

export function isReservedName(user: string): boolean {
  return RESERVED_NAMES.includes(user);
}

/** Why the user is invalid; undefined if it is valid. */
export function userFlaw({ user, iterations }: Pick<ScramCredential, 'user' | 'iterations'>): string | undefined {
  if (user === '') return 'A user needs a name';
  if (isReservedName(user)) return `The user name ${user} is reserved for ACLs`;
  if (user.length > NAME_LENGTH_MAX) return `The user name is longer than ${NAME_LENGTH_MAX} characters`;
  if (iterations >= ITERATIONS.min && iterations <= ITERATIONS.max) return undefined;
  return `User ${user} has ${iterations} iterations, but must have ${ITERATIONS.min} to ${ITERATIONS.max}`;
}

export function credentialKey({ user, mechanism }: Pick<ScramCredential, 'user' | 'mechanism'>): string {
  return `${mechanism} ${user}`;
}

export function writeCredential(writer: ByteWriter, credential: ScramCredential): void {
  writer.compactString(credential.user);
  writer.int8(credential.mechanism);
  writer.int32(credential.iterations);
  writer.compactString(credential.salt);
  writer.compactString(credential.storedKey);
  writer.compactString(credential.serverKey);
  writer.compactString(credential.id);
}

export function readCredential(reader: ByteReader): ScramCredential {
  return {
    user: reader.compactString(),
    mechanism: reader.int8(),
    iterations: reader.int32(),
    salt: reader.compactString(),
    storedKey: reader.compactString(),
    serverKey: reader.compactString(),
    id: reader.compactString(),
  };
}

export function skipCredential(reader: ByteReader): void {
  reader.skipCompactString();
  reader.skip(5);
  for (let text = 0; text < 4; text++) reader.skipCompactString();
}
