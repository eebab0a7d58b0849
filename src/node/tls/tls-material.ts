/** Reads and validates a listener's keys and certificates. */

import type { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { KeyStoreSource, TlsSettings } from '../../std/tls-settings.ts';
import type { KeyStore } from '../key-stores/key-store.ts';
import { KeyStoreError } from '../key-stores/key-store-error.ts';
import { readKeyStore } from '../key-stores/read-key-store.ts';
import { expiryOf } from './revocation-list.ts';
import { trustAnchors } from './trust-anchors.ts';

const PURPOSES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' };

/** All strings are PEM. */
export interface TlsMaterial {
  readonly key: string;
  /** The whole chain. */
  readonly certificate: string;
  readonly leaf: X509Certificate;
  readonly authorities: readonly string[];
  readonly revocationLists: readonly string[];
  /** The leaf certificate's expiry, in wall-clock time. */
  readonly expiresMs: number;
  /** Undefined without a list; Infinity if it has no expiry. */
  readonly revocationListExpiresMs: number | undefined;
}

/** Unusable keys or certificates. The message is printed as is. */
export class TlsFilesError extends Error {
  override name = 'TlsFilesError';
}

export async function readTlsMaterial(settings: TlsSettings): Promise<TlsMaterial> {
  const store = await open(settings.keyStore, 'ssl.keystore', settings.keyPassword?.reveal());
  const [first, ...others] = store.keys;
  const place = nameOf(settings.keyStore, 'ssl.keystore');
  if (first === undefined) throw new TlsFilesError(`${place} cannot be used: it has no private key`);
  if (others.length > 0) {
    const aliases = store.keys.map(({ alias }) => alias).join(', ');
    throw new TlsFilesError(
      `${place} cannot be used: it has several private keys (${aliases}). Keep only one: keytool -delete -alias NAME`,
    );
  }
  const trusted = settings.trustStore === undefined ? [] : (await open(settings.trustStore, 'ssl.truststore')).trusted;
  if (settings.trustStore !== undefined && trusted.length === 0) {
    throw new TlsFilesError(`${nameOf(settings.trustStore, 'ssl.truststore')} cannot be used: it has no certificate`);
  }
  const revocationLists =
    settings.revocationList === undefined ? [] : await readRevocationLists(settings.revocationList);
  const hasRoot = trusted.some((certificate) => certificate.checkIssued(certificate));
  const intermediate = hasRoot ? undefined : trusted.find(({ ca }) => ca);
  if (intermediate !== undefined && revocationLists.length > 0 && settings.clientAuth !== 'none') {
    throw new TlsFilesError(
      `ssl.crl.location cannot be used with ${nameOf(settings.trustStore!, 'ssl.truststore')}: revocation is checked up to the root, and the issuer of ${intermediate.subject.replaceAll('\n', ',')} is missing there. Add the root and its revocation list`,
    );
  }
  const leaf = first.chain[0]!;
  // Node's `keyUsage` is the extended one. Without that extension a certificate serves every purpose.
  const lacking = Object.entries(PURPOSES).find(([, id]) => leaf.keyUsage?.includes(id) === false);
  if (settings.isClientToo && lacking !== undefined) {
    throw new TlsFilesError(
      `${place} cannot be used between brokers: its extended key usage lacks ${lacking[0]}. Brokers dial each other, so it needs both serverAuth and clientAuth`,
    );
  }
  return {
    key: first.key.export({ type: 'pkcs8', format: 'pem' }).toString(),
    certificate: first.chain.map(String).join(''),
    leaf,
    authorities: trustAnchors(trusted),
    revocationLists,
    expiresMs: Date.parse(leaf.validTo),
    revocationListExpiresMs: revocationLists.length === 0 ? undefined : Math.min(...revocationLists.map(expiryOf)),
  };
}

export function pathsOf({
  keyStore,
  trustStore,
  revocationList,
}: Pick<TlsSettings, 'keyStore'> & Partial<TlsSettings>): string[] {
  const sources = trustStore === undefined ? [keyStore] : [keyStore, trustStore];
  const paths = sources.flatMap((source) =>
    source.kind === 'file' ? [source.path] : source.pieces.flatMap((piece) => ('path' in piece ? [piece.path] : [])),
  );
  return revocationList === undefined ? paths : [...paths, revocationList];
}

async function open(source: KeyStoreSource, property: string, key?: string): Promise<KeyStore> {
  const place = nameOf(source, property);
  const read = (path: string) =>
    readFile(path).catch((error: NodeJS.ErrnoException) => {
      throw new TlsFilesError(
        `${place} cannot be read: ${error.code === 'ENOENT' ? 'there is no such file' : error.code}`,
      );
    });
  const bytes =
    source.kind === 'file'
      ? await read(source.path)
      : Buffer.concat(
          await Promise.all(
            source.pieces.map((piece) =>
              'path' in piece ? read(piece.path) : Buffer.from(`${piece.text.reveal()}\n`),
            ),
          ),
        );
  try {
    return readKeyStore(bytes, { store: source.kind === 'file' ? source.password?.reveal() : undefined, key });
  } catch (error) {
    if (!(error instanceof KeyStoreError)) throw error;
    throw new TlsFilesError(`${place} cannot be used: ${error.message}`);
  }
}

function nameOf(source: KeyStoreSource, property: string): string {
  if (source.kind === 'file') return `${property}.location=${source.path}`;
  return property === 'ssl.keystore' ? 'ssl.keystore.key' : 'ssl.truststore.certificates';
}

async function readRevocationLists(path: string): Promise<string[]> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new TlsFilesError(`ssl.crl.location=${path} cannot be read: ${error.code}`);
  });
  const lists = text.match(/-----BEGIN X509 CRL-----[\s\S]+?-----END X509 CRL-----/g);
  if (lists === null) throw new TlsFilesError(`ssl.crl.location=${path} cannot be used: it has no PEM revocation list`);
  return lists;
}
