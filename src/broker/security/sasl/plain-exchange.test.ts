import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { plainExchange } from './plain-exchange.ts';

const PASSWORDS = new Map([
  ['alice', 's3cret, = " ø'],
  ['bob', 'other'],
]);
const exchange = plainExchange({ passwordOf: (user) => PASSWORDS.get(user), key: Buffer.alloc(32, 7) });

describe('plainExchange()', () => {
  test.each(['\0alice\0s3cret, = " ø', 'alice\0alice\0s3cret, = " ø'])('accepts the right password', (token) => {
    expect(exchange(Buffer.from(token))).toMatchObject({ kind: 'proven', proof: { user: 'alice' } });
  });

  test.each([
    ['a wrong password', '\0alice\0other', 'Wrong password'],
    ['no password', '\0alice\0', 'no PLAIN message'],
    ['an unknown user', '\0eve\0other', 'Unknown user'],
    ['another user to act as', 'alice\0bob\0other', 'another user'],
    ['a fourth part', '\0bob\0other\0', 'no PLAIN message'],
    ['two parts', 'bob\0other', 'no PLAIN message'],
    ['names of objects', '\0__proto__\0x', 'Unknown user'],
  ])('rejects %s', (_, token, cause) => {
    expect(exchange(Buffer.from(token))).toMatchObject({ kind: 'refused', cause: expect.stringContaining(cause) });
  });

  test('rejects arbitrary input without throwing', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), (token) => {
        expect(exchange(token)).toMatchObject({ kind: 'refused' });
      }),
    );
  });
});
