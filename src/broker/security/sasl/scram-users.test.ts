import { describe, expect, test } from 'vitest';
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../../kafka-protocol/sasl/scram-keys.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { credentialKey } from '../scram-credential.ts';
import { parseBootstrapUsers } from './bootstrap-users.ts';
import { createCredential } from './create-credential.ts';
import { type KnownUsers, ScramUsers } from './scram-users.ts';

const [SHA256, SHA512] = SCRAM_MECHANISMS as [ScramMechanism, ScramMechanism];

/** A broker's view of the cluster. */
function brokerOf(known: KnownUsers, seed: number) {
  return new ScramUsers({ known: () => known, random: new SeededRandom(seed) }).server(SHA256);
}

describe('ScramUsers', () => {
  const users = parseBootstrapUsers(
    ['a', 'b', 'c']
      .map((name) => `SCRAM-SHA-256=[name=${name},password=x,iterations=${name === 'c' ? 4096 : 8192}]`)
      .join(),
  );
  const credentials = new Map(
    users.map((user) => createCredential(user, new SeededRandom(1))).map((each) => [credentialKey(each), each]),
  );
  const known = { secret: 'ab', credentials };

  test('gives an unknown user the same plausible decoy on every broker', () => {
    const { salt, iterations, proof } = brokerOf(known, 1).find('eve');
    expect(brokerOf(known, 2).find('eve')).toEqual(brokerOf(known, 1).find('eve'));
    expect(brokerOf(known, 1).find('mallory').salt).not.toEqual(salt);
    expect([iterations, proof]).toEqual([8192, undefined]);
    const own = brokerOf(known, 1).find('a');
    for (const text of [salt, own.salt]) expect(Buffer.from(text).toString()).toMatch(/^[0-9a-z]{23,26}$/);
  });

  test('keeps mechanisms separate, and notices deleted users', () => {
    const changing = { ...known, credentials: new Map(credentials) };
    const scram = new ScramUsers({ known: () => changing, random: new SeededRandom(1) });
    expect(scram.server(SHA512).find('a').proof).toBeUndefined();
    const { proof } = scram.server(SHA256).find('a');
    expect(proof!.isValid!()).toBe(true);
    changing.credentials.set('1 a', { ...credentials.get('1 a')!, id: 'another' });
    expect(proof!.isValid!()).toBe(false);
  });
});

describe('parseBootstrapUsers()', () => {
  test.each([
    ['', 'no user'],
    ['PLAIN=[name=a,password=s3cret]', 'PLAIN is not a SCRAM mechanism'],
    ['SCRAM-SHA-512=[name=a]', 'User a has no password'],
    ['SCRAM-SHA-512=[password=s3cret]', 'needs a name'],
    ['SCRAM-SHA-512=[name=a,password=s3cret,iterations=1]', '1 iterations'],
    ['SCRAM-SHA-512=[name=a,password=s3cret', 'Syntax error at character 1'],
    ['SCRAM-SHA-512=[name=ANONYMOUS,password=s3cret]', 'ANONYMOUS'],
  ])('rejects %j without showing a password', (text, message) => {
    expect(() => parseBootstrapUsers(text)).toThrow(message);
    expect(() => parseBootstrapUsers(text)).not.toThrow('s3cret');
  });
});
