/** Detects a key store's format from its first bytes, because keytool writes PKCS12 even into `.jks` files. */

import { readJks } from './jks.ts';
import type { KeyStore, Passwords } from './key-store.ts';
import { KeyStoreError } from './key-store-error.ts';
import { readPem } from './pem.ts';
import { readPkcs12 } from './pkcs12.ts';

const JKS = 0xfeedfeed;
const JCEKS = 0xcececece;
const BER_SEQUENCE = 0x30;

/** Throws {@link KeyStoreError}. */
export function readKeyStore(bytes: Buffer, passwords: Passwords): KeyStore {
  const magic = bytes.length < 4 ? 0 : bytes.readUInt32BE();
  if (magic === JKS) return wrapParseErrors(() => readJks(bytes, passwords));
  if (magic === JCEKS) {
    throw new KeyStoreError(
      'JCEKS is not supported. Convert it: keytool -importkeystore -srckeystore OLD -srcstoretype JCEKS -destkeystore NEW.p12 -deststoretype PKCS12',
    );
  }
  if (bytes[0] === BER_SEQUENCE) return wrapParseErrors(() => readPkcs12(bytes, passwords));
  const text = bytes.toString();
  if (text.includes('-----BEGIN ')) return readPem(text, passwords);
  throw new KeyStoreError('it is neither PEM nor PKCS12 nor JKS');
}

/** A malformed file can make the parsers fail anywhere, so every error becomes a {@link KeyStoreError}. */
function wrapParseErrors(read: () => KeyStore): KeyStore {
  try {
    return read();
  } catch (error) {
    if (error instanceof KeyStoreError) throw error;
    throw new KeyStoreError('it is corrupt or in an unsupported format', { cause: error });
  }
}
