/** Reads a client's trust store and key store, in the same formats as a broker's. */

import { readFileSync } from 'node:fs';
import type { Secret } from '../../std/secret.ts';
import { KeyStoreError } from '../key-stores/key-store-error.ts';
import { readKeyStore } from '../key-stores/read-key-store.ts';
import type { ClientTls } from '../net/node-network.ts';
import { trustAnchors } from './trust-anchors.ts';

export interface StoreFile {
  /** Path of a file; or, with `isText`, PEM text itself. */
  readonly source: string;
  readonly isText: boolean;
  readonly password: Secret | undefined;
  /** Set if the private key has its own password. */
  readonly keyPassword?: Secret | undefined;
}

export interface ClientStores {
  /** Undefined for Node's default CAs. */
  readonly trustStore: StoreFile | undefined;
  readonly keyStore: StoreFile | undefined;
}

/** TLS options for {@link connectSocket}. */
export interface CheckedTls extends ClientTls {
  /** Set to disable host name verification. */
  readonly checkServerIdentity?: () => undefined;
}

/** Error messages are user-facing. */
export function readClientTls({ trustStore, keyStore }: ClientStores): CheckedTls {
  const ca = trustStore && trustAnchors(read(trustStore).trusted);
  if (ca?.length === 0) throw new Error(`${nameOf(trustStore!)} has no certificates to trust`);
  const own = keyStore && read(keyStore).keys[0];
  if (keyStore !== undefined && own === undefined) throw new Error(`${nameOf(keyStore)} has no private key`);
  return {
    ...(ca === undefined ? {} : { ca: ca.join('') }),
    ...(own === undefined
      ? {}
      : {
          key: own.key.export({ format: 'pem', type: 'pkcs8' }).toString(),
          cert: own.chain.map((certificate) => certificate.toString()).join(''),
        }),
  };
}

function read(store: StoreFile) {
  const { source, isText, password, keyPassword } = store;
  try {
    const bytes = isText ? Buffer.from(source) : readFileSync(source);
    return readKeyStore(bytes, { store: password?.reveal(), key: keyPassword?.reveal() });
  } catch (error) {
    const reason =
      error instanceof KeyStoreError ? error.message : `it cannot be read (${(error as NodeJS.ErrnoException).code})`;
    throw new Error(`${nameOf(store)}: ${reason}`);
  }
}

function nameOf({ source, isText }: StoreFile): string {
  return isText ? 'The PEM text' : source;
}
