import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KeyStoreError } from './key-store-error.ts';
import { readKeyStore } from './read-key-store.ts';

// One broker's key, as openssl 3.0 and keytool 17 wrote it into each format.
const read = (name: string): Buffer =>
  readFileSync(new URL(`../../../test/golden/key-stores/${name}`, import.meta.url));
const PASSWORDS = { store: 'changeit', key: undefined };
const PLAIN = readKeyStore(read('broker.pem'), { store: undefined, key: undefined });
const CA = readKeyStore(read('ca.pem'), { store: undefined, key: undefined }).trusted[0]!;

describe('readKeyStore()', () => {
  test.each([
    ['broker.pem', undefined, 2],
    ['encrypted.pem', undefined, 1],
    ['old-form.pem', undefined, 1],
    ['openssl.p12', undefined, 2],
    ['triple-des.p12', undefined, 2],
    ['rc2.p12', undefined, 2],
    ['java.p12', undefined, 2],
    ['java.jks', 'other1', 2],
  ])('reads the key of %s, and its certificates in order', (name, key, length) => {
    const { keys } = readKeyStore(read(name), { ...PASSWORDS, key });
    expect(keys.length).toBe(1);
    expect(keys[0]!.key.equals(PLAIN.keys[0]!.key)).toBe(true);
    expect(keys[0]!.chain.map(({ subject }) => subject)).toEqual(
      ['O=Flotilla\nCN=broker', 'O=Flotilla\nCN=Test CA'].slice(0, length),
    );
  });

  test.each(['ca.pem', 'trust.jks', 'trust.p12', 'trust-openssl.p12'])(
    'reads the trusted certificates of %s',
    (name) => {
      expect(readKeyStore(read(name), PASSWORDS)).toEqual({ keys: [], trusted: [CA] });
    },
  );

  test('reads a trust store of Java without its password, as Java does', () => {
    expect(readKeyStore(read('trust.jks'), { store: undefined, key: undefined }).trusted).toEqual([CA]);
  });

  test('reads PEM without line breaks', () => {
    const text = read('broker.pem').toString().replaceAll('\n', ' ');
    expect(readKeyStore(Buffer.from(text), PASSWORDS).keys[0]!.chain.length).toBe(2);
  });

  test.each([
    ['java.jks', { store: 'wrong', key: undefined }, /the password is wrong, or the file is corrupt/],
    ['java.jks', PASSWORDS, /the password of its private key is wrong: ssl.key.password/],
    ['java.p12', { store: 'wrong', key: undefined }, /the password is wrong/],
    ['java.p12', { store: undefined, key: undefined }, /it is encrypted, and no password is set/],
    ['encrypted.pem', { store: undefined, key: undefined }, /no ssl.key.password is set/],
    ['encrypted.pem', { store: undefined, key: 'wrong' }, /the password is wrong/],
    ['rc2.p12', { store: 'wrong', key: undefined }, /the password is wrong/],
  ])('rejects %s with %j', (name, passwords, message) => {
    expect(() => readKeyStore(read(name), passwords)).toThrow(message);
  });

  test('throws only KeyStoreError for corrupt files', async () => {
    const files = ['java.jks', 'java.p12', 'broker.pem', 'trust.p12', 'trust.jks'].map(read);
    const damage = fc.tuple(fc.constantFrom(...files), fc.nat(), fc.integer({ min: 0, max: 255 }), fc.boolean());
    await fc.assert(
      fc.property(damage, ([file, position, byte, isCut]) => {
        const at = position % file.length;
        const damaged = Buffer.from(isCut ? file.subarray(0, at) : file);
        damaged[at] = byte;
        for (const passwords of [PASSWORDS, { store: undefined, key: 'changeit' }]) {
          try {
            readKeyStore(damaged, passwords);
          } catch (error) {
            expect(error).toBeInstanceOf(KeyStoreError);
          }
        }
      }),
      { numRuns: 60 },
    );
  });
});
