/** The formulas of SCRAM (RFC 5802, section 3), for both ends. Names are the RFC's. */
import { createHash, createHmac, pbkdf2Sync, timingSafeEqual } from 'node:crypto';

export interface ScramMechanism {
  readonly name: string;
  /** Kafka's wire code. */
  readonly code: number;
  /** OpenSSL's name. */
  readonly hash: string;
  readonly hashBytes: number;
}

export const SCRAM_MECHANISMS: readonly ScramMechanism[] = [
  { name: 'SCRAM-SHA-256', code: 1, hash: 'sha256', hashBytes: 32 },
  { name: 'SCRAM-SHA-512', code: 2, hash: 'sha512', hashBytes: 64 },
];

/** What the server stores instead of the password. */
export interface ScramKeys {
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

/** Deliberately slow: takes milliseconds. */
export function saltPassword(
  { hash, hashBytes }: ScramMechanism,
  password: string,
  { salt, iterations }: { readonly salt: Uint8Array; readonly iterations: number },
): Uint8Array {
  return pbkdf2Sync(password, salt, iterations, hashBytes, hash);
}

export function keysOf(mechanism: ScramMechanism, saltedPassword: Uint8Array): ScramKeys {
  return {
    storedKey: storedKeyOf(mechanism, clientKeyOf(mechanism, saltedPassword)),
    serverKey: hmac(mechanism, saltedPassword, 'Server Key'),
  };
}

export function clientProof(mechanism: ScramMechanism, saltedPassword: Uint8Array, authMessage: string): Uint8Array {
  const clientKey = clientKeyOf(mechanism, saltedPassword);
  return xor(clientKey, hmac(mechanism, storedKeyOf(mechanism, clientKey), authMessage));
}

/** Verifies a client proof in constant time. */
export function isProof(
  mechanism: ScramMechanism,
  proof: Uint8Array,
  { storedKey, authMessage }: { readonly storedKey: Uint8Array; readonly authMessage: string },
): boolean {
  if (proof.length !== mechanism.hashBytes) return false;
  const clientKey = xor(proof, hmac(mechanism, storedKey, authMessage));
  return timingSafeEqual(storedKeyOf(mechanism, clientKey), storedKey);
}

export function serverSignature(mechanism: ScramMechanism, serverKey: Uint8Array, authMessage: string): Uint8Array {
  return hmac(mechanism, serverKey, authMessage);
}

function clientKeyOf(mechanism: ScramMechanism, saltedPassword: Uint8Array): Uint8Array {
  return hmac(mechanism, saltedPassword, 'Client Key');
}

function storedKeyOf({ hash }: ScramMechanism, clientKey: Uint8Array): Uint8Array {
  return createHash(hash).update(clientKey).digest();
}

function hmac({ hash }: ScramMechanism, key: Uint8Array, text: string): Uint8Array {
  return createHmac(hash, key).update(text).digest();
}

function xor(left: Uint8Array, right: Uint8Array): Uint8Array {
  return left.map((byte, index) => byte ^ right[index]!);
}
