/** Password-based decryption for PKCS12: PBES2 (RFC 8018), or triple DES or RC2 with the KDF of RFC 7292. */

import { createDecipheriv, createHash, pbkdf2Sync } from 'node:crypto';
import { type BerElement, childrenOf, integerOf, objectIdOf, octetsOf } from './ber.ts';
import { KeyStoreError } from './key-store-error.ts';
import { decryptRc2 } from './rc2.ts';

const PBES2 = '1.2.840.113549.1.5.13';
const PKCS12_TRIPLE_DES = '1.2.840.113549.1.12.1.3';
const RC2_KEY_BYTES: Readonly<Record<string, number>> = { '1.2.840.113549.1.12.1.5': 16, '1.2.840.113549.1.12.1.6': 5 };

const CIPHERS: Readonly<Record<string, { name: string; keyBytes: number }>> = {
  '2.16.840.1.101.3.4.1.2': { name: 'aes-128-cbc', keyBytes: 16 },
  '2.16.840.1.101.3.4.1.22': { name: 'aes-192-cbc', keyBytes: 24 },
  '2.16.840.1.101.3.4.1.42': { name: 'aes-256-cbc', keyBytes: 32 },
  '1.2.840.113549.3.7': { name: 'des-ede3-cbc', keyBytes: 24 },
};
const HMACS: Readonly<Record<string, string>> = {
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.8': 'sha224',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
};

/** What a derived key is for. */
export const PKCS12_PURPOSE = { key: 1, iv: 2, mac: 3 } as const;

export interface Pkcs12Derivation {
  readonly hash: string;
  readonly password: string;
  readonly salt: Buffer;
  readonly iterations: number;
  readonly purpose: number;
  readonly length: number;
}

/** `algorithm`: an AlgorithmIdentifier. */
export function decryptWithPassword(algorithm: BerElement, encrypted: Buffer, password: string): Buffer {
  const [id, parameters] = childrenOf(algorithm);
  const name = id === undefined ? '' : objectIdOf(id);
  if (parameters !== undefined && name === PBES2) return decryptPbes2(parameters, encrypted, password);
  const rc2KeyBytes = RC2_KEY_BYTES[name];
  if (parameters !== undefined && (name === PKCS12_TRIPLE_DES || rc2KeyBytes !== undefined)) {
    const [salt, iterations] = childrenOf(parameters);
    const derive = (purpose: number, length: number) =>
      derivePkcs12({
        hash: 'sha1',
        password,
        salt: octetsOf(salt!),
        iterations: integerOf(iterations!),
        purpose,
        length,
      });
    const key = derive(PKCS12_PURPOSE.key, rc2KeyBytes ?? 24);
    const iv = derive(PKCS12_PURPOSE.iv, 8);
    if (rc2KeyBytes === undefined) return decrypt('des-ede3-cbc', { key, iv, encrypted });
    const plain = decryptRc2(key, iv, encrypted);
    if (plain === undefined) throw new KeyStoreError('the password is wrong');
    return plain;
  }
  throw new KeyStoreError(
    `it uses unsupported encryption (${name}). Convert it: keytool -importkeystore -srckeystore OLD -destkeystore NEW.p12 -deststoretype PKCS12`,
  );
}

function decryptPbes2(parameters: BerElement, encrypted: Buffer, password: string): Buffer {
  const [derivation, scheme] = childrenOf(parameters).map(childrenOf);
  const [salt, iterations, ...options] = childrenOf(derivation![1]!);
  const hmac = options.find(({ tag }) => tag === 0x30);
  const hash = hmac === undefined ? 'sha1' : HMACS[objectIdOf(childrenOf(hmac)[0]!)];
  const cipher = CIPHERS[objectIdOf(scheme![0]!)];
  if (hash === undefined || cipher === undefined) throw new KeyStoreError('it uses an unsupported cipher or hash');
  const key = pbkdf2Sync(password, octetsOf(salt!), integerOf(iterations!), cipher.keyBytes, hash);
  return decrypt(cipher.name, { key, iv: octetsOf(scheme![1]!), encrypted });
}

function decrypt(cipher: string, { key, iv, encrypted }: { key: Buffer; iv: Buffer; encrypted: Buffer }): Buffer {
  const decipher = createDecipheriv(cipher, key, iv);
  try {
    return Buffer.concat([decipher.update(encrypted), decipher.final()]);
  } catch {
    throw new KeyStoreError('the password is wrong');
  }
}

/** RFC 7292, appendix B.2. */
export function derivePkcs12({ hash, password, salt, iterations, purpose, length }: Pkcs12Derivation): Buffer {
  const blockBytes = hash === 'sha384' || hash === 'sha512' ? 128 : 64;
  const secret = Buffer.from(`${password}\0`, 'utf16le').swap16();
  const input = Buffer.concat([repeated(salt, blockBytes), repeated(secret, blockBytes)]);
  const diversifier = Buffer.alloc(blockBytes, purpose);
  const pieces: Buffer[] = [];
  for (let derived = 0; derived < length;) {
    let piece = createHash(hash).update(diversifier).update(input).digest();
    for (let round = 1; round < iterations; round++) piece = createHash(hash).update(piece).digest();
    pieces.push(piece);
    derived += piece.length;
    const added = repeated(piece, blockBytes).subarray(0, blockBytes);
    for (let begin = 0; begin < input.length; begin += blockBytes)
      add(input.subarray(begin, begin + blockBytes), added);
  }
  return Buffer.concat(pieces).subarray(0, length);
}

/** `block += added + 1` on big-endian integers, discarding overflow. */
function add(block: Buffer, added: Buffer): void {
  let carry = 1;
  for (let index = block.length - 1; index >= 0; index--) {
    carry += block[index]! + added[index]!;
    block[index] = carry & 0xff;
    carry >>= 8;
  }
}

/** Up to the next multiple of `blockBytes`. */
function repeated(bytes: Buffer, blockBytes: number): Buffer {
  return Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes);
}
