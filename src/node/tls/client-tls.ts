/** The files by which a client of brokers knows whom to trust and who it is, in the formats that brokers take, too. */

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
  /** Of the private key, if it has another one. */
  readonly keyPassword?: Secret | undefined;
}

export interface ClientStores {
  /** Undefined: those whom Node trusts. */
  readonly trustStore: StoreFile | undefined;
  readonly keyStore: StoreFile | undefined;
}

/** What {@link connectSocket} takes, and hands on to Node. */
export interface CheckedTls extends ClientTls {
  /** Set: a certificate may be for another host. */
  readonly checkServerIdentity?: () => undefined;
}

/** Throws an error for people. */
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
      error instanceof KeyStoreError ? error.message : `it can not be read (${(error as NodeJS.ErrnoException).code})`;
    throw new Error(`${nameOf(store)}: ${reason}`);
  }
}

function nameOf({ source, isText }: StoreFile): string {
  return isText ? 'The PEM text' : source;
}
