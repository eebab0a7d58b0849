/**
 * Reads PKCS12 (RFC 7292). Node itself supports only files with one private key, and no trust stores.
 *
 *     PFX { version, content: plain or encrypted bags, password-based MAC }
 *     bag { private key | encrypted private key | certificate, with attributes such as its name }
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { type BerElement, childrenOf, integerOf, objectIdOf, octetsOf, readBer } from './ber.ts';
import { chainOf, type KeyStore, type Passwords, toCertificate, toPrivateKey } from './key-store.ts';
import { KeyStoreError } from './key-store-error.ts';
import { decryptWithPassword, derivePkcs12, PKCS12_PURPOSE } from './password-encryption.ts';

const DATA = '1.2.840.113549.1.7.1';
const ENCRYPTED_DATA = '1.2.840.113549.1.7.6';
const BAG = '1.2.840.113549.1.12.10.1';
const FRIENDLY_NAME = '1.2.840.113549.1.9.20';
/** Java sets this attribute on certificates imported as trusted. */
const TRUSTED_KEY_USAGE = '2.16.840.1.113894.746875.1.1';
const HASHES: Readonly<Record<string, string>> = {
  '1.3.14.3.2.26': 'sha1',
  '2.16.840.1.101.3.4.2.1': 'sha256',
  '2.16.840.1.101.3.4.2.2': 'sha384',
  '2.16.840.1.101.3.4.2.3': 'sha512',
};

interface Bag {
  readonly kind: string;
  readonly value: BerElement;
  readonly attributes: ReadonlyMap<string, BerElement>;
}

export function readPkcs12(bytes: Buffer, passwords: Passwords): KeyStore {
  const [, content, mac] = childrenOf(readBer(bytes));
  const [kind, wrapped] = content === undefined ? [] : childrenOf(content);
  if (kind === undefined || wrapped === undefined || objectIdOf(kind) !== DATA) {
    throw new KeyStoreError('it is not a supported PKCS12 file');
  }
  const safe = octetsOf(childrenOf(wrapped)[0]!);
  if (mac !== undefined && passwords.store !== undefined) checkMac(mac, safe, passwords.store);
  const bags = childrenOf(readBer(safe)).flatMap((part) => openBags(part, passwords.store));

  const certificateBags = bags.filter((bag) => bag.kind === `${BAG}.3`);
  const certificates = certificateBags.map(({ value, attributes }) => ({
    certificate: toCertificate(octetsOf(childrenOf(childrenOf(value)[1]!)[0]!)),
    isTrusted: attributes.has(TRUSTED_KEY_USAGE),
  }));
  const all = certificates.map(({ certificate }) => certificate);
  const keys = bags
    .filter((bag) => bag.kind === `${BAG}.1` || bag.kind === `${BAG}.2`)
    .map((bag) => {
      const key = toPrivateKey(bag.kind === `${BAG}.1` ? bag.value.bytes : decryptKey(bag.value, passwords));
      return { alias: aliasOf(bag), key, chain: chainOf(key, all) };
    });
  if (keys.length === 0) return { keys, trusted: all };
  const imported = certificates.filter(({ isTrusted }) => isTrusted).map(({ certificate }) => certificate);
  return { keys, trusted: [...imported, ...keys.map(({ chain }) => chain[0]!)] };
}

function checkMac(mac: BerElement, safe: Buffer, password: string): void {
  const [digestInfo, salt, iterations] = childrenOf(mac);
  const [algorithm, expected] = childrenOf(digestInfo!);
  const hash = HASHES[objectIdOf(childrenOf(algorithm!)[0]!)];
  if (hash === undefined) throw new KeyStoreError('it uses an unsupported MAC algorithm');
  const digest = octetsOf(expected!);
  const key = derivePkcs12({
    hash,
    password,
    salt: octetsOf(salt!),
    iterations: iterations === undefined ? 1 : integerOf(iterations),
    purpose: PKCS12_PURPOSE.mac,
    length: digest.length,
  });
  const actual = createHmac(hash, key).update(safe).digest();
  if (actual.length !== digest.length || !timingSafeEqual(actual, digest)) {
    throw new KeyStoreError('the password is wrong, or the file is corrupt');
  }
}

function openBags(part: BerElement, password: string | undefined): Bag[] {
  const [kind, wrapped] = childrenOf(part);
  const content = childrenOf(wrapped!)[0]!;
  switch (objectIdOf(kind!)) {
    case DATA:
      return readBags(octetsOf(content));
    case ENCRYPTED_DATA: {
      if (password === undefined) throw new KeyStoreError('it is encrypted, and no password is set');
      const [, algorithm, encrypted] = childrenOf(childrenOf(content)[1]!);
      return readBags(decryptWithPassword(algorithm!, octetsOf(encrypted!), password));
    }
    default:
      throw new KeyStoreError('it uses public-key encryption, but only passwords are supported');
  }
}

function readBags(bytes: Buffer): Bag[] {
  return childrenOf(readBer(bytes)).map((bag) => {
    const [kind, value, attributes] = childrenOf(bag);
    const pairs = attributes === undefined ? [] : childrenOf(attributes).map(childrenOf);
    return {
      kind: objectIdOf(kind!),
      value: childrenOf(value!)[0]!,
      attributes: new Map(pairs.map(([name, values]) => [objectIdOf(name!), values!])),
    };
  });
}

function decryptKey(value: BerElement, passwords: Passwords): Buffer {
  const [algorithm, encrypted] = childrenOf(value);
  const password = passwords.key ?? passwords.store;
  if (password === undefined) throw new KeyStoreError('its private key is encrypted, and no password is set');
  return decryptWithPassword(algorithm!, octetsOf(encrypted!), password);
}

function aliasOf({ attributes }: Bag): string {
  const values = attributes.get(FRIENDLY_NAME);
  const name = values === undefined ? undefined : childrenOf(values)[0];
  return name === undefined ? '' : Buffer.from(name.contents).swap16().toString('utf16le');
}
