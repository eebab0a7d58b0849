/** Checks a password that a client sends as it is, as in HTTP's Basic scheme, against the stored keys of SCRAM. */
import { pbkdf2, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import { keysOf } from '../../../kafka-protocol/sasl/scram-keys.ts';
import { bytesEqual } from '../../../std/hex.ts';
import type { Proof } from './exchange.ts';
import type { ScramServer } from './scram-exchange.ts';

/** Takes milliseconds in Node's thread pool. The proof is valid until the user's password changes. */
export async function checkScramPassword(
  server: ScramServer,
  user: string,
  password: string,
): Promise<Proof | undefined> {
  const { mechanism } = server;
  const { salt, iterations, storedKey, proof } = server.find(user);
  const salted = await promisify(pbkdf2)(password, salt, iterations, mechanism.hashBytes, mechanism.hash);
  if (!timingSafeEqual(keysOf(mechanism, salted).storedKey, storedKey) || proof === undefined) return undefined;
  return { user, isValid: () => bytesEqual(server.find(user).storedKey, storedKey) };
}
