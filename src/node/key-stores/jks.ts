/**
 * JKS, the key stores of Java up to version 8:
 *
 *     magic u32, version u32, count u32, entries, SHA-1 over the password and all before
 *     entry = 1: alias, date u64, encrypted private key, chain of certificates
 *           | 2: alias, date u64, certificate that is trusted
 */
import { createHash, timingSafeEqual, type X509Certificate } from 'node:crypto';
import { childrenOf, objectIdOf, octetsOf, readBer } from './ber.ts';
import { type KeyStore, type Passwords, type StoredKey, toCertificate, toPrivateKey } from './key-store.ts';
import { KeyStoreError } from './key-store-error.ts';

const HASH_BYTES = 20;
const PRIVATE_KEY = 1;
const TRUSTED_CERTIFICATE = 2;
/** The OID of the only key encryption that JKS supports. */
const KEY_PROTECTOR = '1.3.6.1.4.1.42.2.17.1.1';
/** A constant that the JKS integrity hash includes. */
const SALT_OF_FILES = 'Mighty Aphrodite';

export function readJks(bytes: Buffer, passwords: Passwords): KeyStore {
  if (passwords.store !== undefined) checkHash(bytes, passwords.store);
  const reader = new JksReader(bytes);
  reader.skip(4);
  const version = reader.u32();
  if (version !== 2) throw new KeyStoreError(`JKS version ${version} is not supported, only version 2`);
  const keys: StoredKey[] = [];
  const trusted: X509Certificate[] = [];
  const count = reader.u32();
  for (let index = 0; index < count; index++) {
    const kind = reader.u32();
    const alias = reader.text();
    reader.skip(8);
    if (kind === PRIVATE_KEY) {
      const encrypted = reader.sized(reader.u32());
      const chain = Array.from({ length: reader.u32() }, () => reader.certificate());
      const password = passwords.key ?? passwords.store;
      if (password === undefined) throw new KeyStoreError('its private key is encrypted, and no password is set');
      keys.push({ alias, key: toPrivateKey(decryptKey(encrypted, password)), chain });
      trusted.push(...chain.slice(0, 1));
    } else if (kind === TRUSTED_CERTIFICATE) {
      trusted.push(reader.certificate());
    } else {
      throw new KeyStoreError(`its entry ${alias} is neither a private key nor a certificate`);
    }
  }
  return { keys, trusted };
}

function checkHash(bytes: Buffer, password: string): void {
  const end = Math.max(0, bytes.length - HASH_BYTES);
  const hash = createHash('sha1')
    .update(toBytes(password))
    .update(SALT_OF_FILES)
    .update(bytes.subarray(0, end))
    .digest();
  const expected = bytes.subarray(end);
  if (expected.length !== HASH_BYTES || !timingSafeEqual(hash, expected)) {
    throw new KeyStoreError('the password is wrong, or the file is corrupt');
  }
}

/** The key is XORed with a chain of hashes that begins with the password and a salt; its own hash follows. */
function decryptKey(bytes: Buffer, password: string): Buffer {
  const [algorithm, protectedKey] = childrenOf(readBer(bytes));
  if (objectIdOf(childrenOf(algorithm!)[0]!) !== KEY_PROTECTOR) {
    throw new KeyStoreError('its private key uses unsupported encryption');
  }
  const secret = toBytes(password);
  const content = octetsOf(protectedKey!);
  const key = Buffer.from(content.subarray(HASH_BYTES, content.length - HASH_BYTES));
  let mask = content.subarray(0, HASH_BYTES);
  for (let at = 0; at < key.length; at++) {
    if (at % HASH_BYTES === 0) mask = createHash('sha1').update(secret).update(mask).digest();
    key[at]! ^= mask[at % HASH_BYTES]!;
  }
  const hash = createHash('sha1').update(secret).update(key).digest();
  if (!hash.equals(content.subarray(content.length - HASH_BYTES))) {
    throw new KeyStoreError('the password of its private key is wrong: ssl.key.password');
  }
  return key;
}

function toBytes(password: string): Buffer {
  return Buffer.from(password, 'utf16le').swap16();
}

class JksReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  skip(length: number): void {
    this.sized(length);
  }

  sized(length: number): Buffer {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new KeyStoreError('it is corrupt or truncated');
    const piece = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return piece;
  }

  u32(): number {
    return this.sized(4).readUInt32BE();
  }

  text(): string {
    return this.sized(this.sized(2).readUInt16BE()).toString();
  }

  certificate(): X509Certificate {
    const kind = this.text();
    if (kind !== 'X.509') throw new KeyStoreError(`it has a certificate of the unsupported type ${kind}`);
    return toCertificate(this.sized(this.u32()));
  }
}
