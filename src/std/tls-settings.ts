/** How a listener speaks TLS, as its configuration says it. `src/node/tls` reads the files and does it. */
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
  /** Who vouches for clients. */
  readonly trustStore: KeyStoreSource | undefined;
  readonly clientAuth: ClientAuth;
  /** The certificate is also shown when this broker dials others. */
  readonly isClientToo?: boolean;
  readonly protocols: readonly TlsVersion[];
  /** As OpenSSL names them; empty: its own choice. */
  readonly cipherSuites: readonly string[];
  /** A file of PEM revocation lists. */
  readonly revocationList: string | undefined;
  /** What a new certificate may have otherwise than the old one. */
  readonly allowedChanges: { readonly subject: boolean; readonly hosts: boolean };
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';
