/** The contents of a key store in any format. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { KeyStoreError } from './key-store-error.ts';

export interface KeyStore {
  readonly keys: readonly StoredKey[];
  /** The certificates to trust when it is used as a trust store. */
  readonly trusted: readonly X509Certificate[];
}

export interface StoredKey {
  /** Empty if the format has no names. */
  readonly alias: string;
  readonly key: KeyObject;
  /** Its own certificate first, then each one's issuer. */
  readonly chain: readonly X509Certificate[];
}

export interface Passwords {
  /** If undefined, the file's integrity is not checked. */
  readonly store: string | undefined;
  /** Set if the private key has its own password. */
  readonly key: string | undefined;
}

/** PKCS#8. */
export function toPrivateKey(bytes: Buffer): KeyObject {
  try {
    return createPrivateKey({ key: bytes, format: 'der', type: 'pkcs8' });
  } catch {
    throw new KeyStoreError('its private key is invalid or of an unsupported type');
  }
}

export function toCertificate(bytes: Buffer): X509Certificate {
  try {
    return new X509Certificate(bytes);
  } catch {
    throw new KeyStoreError('it has an invalid certificate');
  }
}

/** Puts the certificates that belong to a key in order; others are left out. */
export function chainOf(key: KeyObject, certificates: readonly X509Certificate[]): X509Certificate[] {
  const own = certificates.find((certificate) => certificate.checkPrivateKey(key));
  if (own === undefined) throw new KeyStoreError('none of its certificates matches its private key');
  const chain = [own];
  for (;;) {
    const last = chain.at(-1)!;
    // Some files have a certificate twice.
    const isNew = ({ fingerprint256 }: X509Certificate) =>
      chain.every((each) => each.fingerprint256 !== fingerprint256);
    const issuer = certificates.find((certificate) => last.checkIssued(certificate) && isNew(certificate));
    if (issuer === undefined) return chain;
    chain.push(issuer);
  }
}
