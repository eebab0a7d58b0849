/** Reads PEM, even if a properties file has stripped its line breaks. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { chainOf, type KeyStore, type Passwords, toCertificate } from './key-store.ts';
import { KeyStoreError } from './key-store-error.ts';

const BLOCK = /-+BEGIN ([A-Z0-9 ]+?)-+([\s\S]*?)-+END \1-+/g;

export function readPem(text: string, passwords: Passwords): KeyStore {
  const blocks = Array.from(text.matchAll(BLOCK), ([whole, label = '', body = '']) => ({ label, body, whole }));
  const certificates = blocks
    .filter(({ label }) => label === 'CERTIFICATE' || label === 'TRUSTED CERTIFICATE' || label === 'X509 CERTIFICATE')
    .map(({ body }) => toCertificate(Buffer.from(body, 'base64')));
  const keys = blocks.filter(({ label }) => label.endsWith('PRIVATE KEY')).map((block) => toKey(block, passwords));
  return { keys: keys.map((key) => ({ alias: '', key, chain: chainOf(key, certificates) })), trusted: certificates };
}

function toKey(
  { label, body, whole }: { label: string; body: string; whole: string },
  passwords: Passwords,
): KeyObject {
  const passphrase = passwords.key ?? passwords.store;
  // The legacy format has encryption headers, so its lines cannot be rewrapped.
  const isOldForm = body.includes('DEK-Info');
  if ((isOldForm || label.startsWith('ENCRYPTED')) && passphrase === undefined) {
    throw new KeyStoreError('its private key is encrypted, and no ssl.key.password is set');
  }
  const lines = body.replace(/\s+/g, '').replace(/.{64}(?=.)/g, '$&\n');
  const key = isOldForm ? whole : `-----BEGIN ${label}-----\n${lines}\n-----END ${label}-----\n`;
  try {
    return createPrivateKey({ key, ...(passphrase === undefined ? {} : { passphrase }) });
  } catch {
    throw new KeyStoreError(
      passphrase === undefined ? 'its private key is invalid' : 'its private key is invalid, or the password is wrong',
    );
  }
}
