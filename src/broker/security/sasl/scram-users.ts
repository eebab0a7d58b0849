/**
 * Looks up SCRAM users. An unknown name gets a decoy with a stable salt and the most common iteration count, so that
 * clients cannot discover which users exist.
 */
import { createHmac } from 'node:crypto';
import { PRINTABLE_RANDOM_BYTES, printableRandom } from '../../../kafka-protocol/sasl/printable-random.ts';
import type { ScramMechanism } from '../../../kafka-protocol/sasl/scram-keys.ts';
import type { Random } from '../../../std/environment.ts';
import { fromHex } from '../../../std/hex.ts';
import { credentialKey, type ScramCredential } from '../scram-credential.ts';
import type { ScramServer, ScramUser } from './scram-exchange.ts';

export const SCRAM_ITERATIONS_DEFAULT = 4096;

export interface KnownUsers {
  /** Hex, the same on all brokers. */
  readonly secret: string | undefined;
  readonly credentials: ReadonlyMap<string, ScramCredential>;
}

export interface ScramUsersOptions {
  /** Returns the current users. */
  readonly known: () => KnownUsers;
  readonly random: Random;
}

export class ScramUsers {
  readonly #options: ScramUsersOptions;
  /** Used until the cluster has a secret. */
  readonly #ownSecret: Uint8Array;
  #counted: KnownUsers['credentials'] | undefined;
  #usualIterations = new Map<number, number>();

  constructor(options: ScramUsersOptions) {
    this.#options = options;
    this.#ownSecret = options.random.bytes(32);
  }

  server(mechanism: ScramMechanism): ScramServer {
    return {
      mechanism,
      find: (user) => this.#find(mechanism, user),
      nonce: () => printableRandom(this.#options.random.bytes(PRINTABLE_RANDOM_BYTES)),
    };
  }

  #find(mechanism: ScramMechanism, user: string): ScramUser {
    // Always computed, so that known and unknown users take the same time.
    const absent = this.#absentUser(mechanism, user);
    const key = credentialKey({ user, mechanism: mechanism.code });
    const credential = this.#options.known().credentials.get(key);
    if (credential === undefined) return absent;
    const { id, iterations } = credential;
    return {
      iterations,
      salt: fromHex(credential.salt),
      storedKey: fromHex(credential.storedKey),
      serverKey: fromHex(credential.serverKey),
      proof: { user, isValid: () => this.#options.known().credentials.get(key)?.id === id },
    };
  }

  #absentUser({ name, code, hashBytes }: ScramMechanism, user: string): ScramUser {
    const { secret, credentials } = this.#options.known();
    const key = secret === undefined ? this.#ownSecret : fromHex(secret);
    const derived = createHmac('sha512', key).update(`${name} ${user}`).digest();
    const unknowable = createHmac('sha512', key).update(derived).digest().subarray(0, hashBytes);
    return {
      salt: Buffer.from(printableRandom(derived.subarray(0, PRINTABLE_RANDOM_BYTES))),
      iterations: this.#iterationsOfMost(credentials, code),
      storedKey: unknowable,
      serverKey: unknowable,
      proof: undefined,
    };
  }

  #iterationsOfMost(credentials: KnownUsers['credentials'], mechanism: number): number {
    if (this.#counted !== credentials) {
      this.#counted = credentials;
      this.#usualIterations = usualIterations(credentials.values());
    }
    return this.#usualIterations.get(mechanism) ?? SCRAM_ITERATIONS_DEFAULT;
  }
}

/** The most common iteration count of each mechanism. */
function usualIterations(credentials: Iterable<ScramCredential>): Map<number, number> {
  const users = new Map<string, number>();
  const usual = new Map<number, number>();
  const most = new Map<number, number>();
  for (const { mechanism, iterations } of credentials) {
    const key = `${mechanism} ${iterations}`;
    const count = (users.get(key) ?? 0) + 1;
    users.set(key, count);
    if (count <= (most.get(mechanism) ?? 0)) continue;
    most.set(mechanism, count);
    usual.set(mechanism, iterations);
  }
  return usual;
}
