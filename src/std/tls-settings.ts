/** A listener's TLS configuration. `src/node/tls` reads the files and applies it. */
import type { Secret } from './secret.ts';

/** Where keys or certificates are: a file of any known format, or PEM in pieces. */
export type KeyStoreSource =
  | { readonly kind: 'file'; readonly path: string; readonly password: Secret | undefined }
  | { readonly kind: 'pem'; readonly pieces: readonly PemPiece[] };

/** Text from the configuration, or a file that has nothing else in it. */
export type PemPiece = { readonly text: Secret } | { readonly path: string };

export type ClientAuth = 'none' | 'requested' | 'required';

export interface TlsSettings {
  readonly keyStore: KeyStoreSource;
  readonly keyPassword: Secret | undefined;
  /** The CAs that are trusted to sign client certificates. */
  readonly trustStore: KeyStoreSource | undefined;
  readonly clientAuth: ClientAuth;
  /** The certificate is also shown when this broker dials others. */
  readonly isClientToo?: boolean;
  readonly protocols: readonly TlsVersion[];
  /** OpenSSL names. Empty selects its defaults. */
  readonly cipherSuites: readonly string[];
  /** A file of PEM revocation lists. */
  readonly revocationList: string | undefined;
  /** The fields in which a new certificate may differ from the old one. */
  readonly allowedChanges: { readonly subject: boolean; readonly hosts: boolean };
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';
