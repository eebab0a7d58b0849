import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  clientProof,
  keysOf,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  saltPassword,
} from '../../../kafka-protocol/sasl/scram-keys.ts';
import { authMessage, readServerFirst, writeClientFinal } from '../../../kafka-protocol/sasl/scram-messages.ts';
import type { Exchange, Step } from './exchange.ts';
import { type ScramUser, scramExchange } from './scram-exchange.ts';

const SHA1: ScramMechanism = { name: 'SCRAM-SHA-1', code: 0, hash: 'sha1', hashBytes: 20 };
const [SHA256] = SCRAM_MECHANISMS as [ScramMechanism];
const SALT = Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64');
const SERVER_NONCE = '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0';
const NONCE = `rOprNGfwEbeRWgbNEkqO${SERVER_NONCE}`;

function userOf(mechanism: ScramMechanism, salt: Uint8Array, isKnown = true): ScramUser {
  const keys = keysOf(mechanism, saltPassword(mechanism, 'pencil', { salt, iterations: 4096 }));
  return { ...keys, salt, iterations: 4096, proof: isKnown ? { user: 'user' } : undefined };
}

const USER = userOf(SHA256, SALT);
const ABSENT = userOf(SHA256, SALT, false);
const begin = (user = USER): Exchange =>
  scramExchange({ mechanism: SHA256, find: () => user, nonce: () => SERVER_NONCE });

async function play(exchange: Exchange, tokens: readonly (string | Uint8Array)[]): Promise<Step> {
  let next = exchange;
  let step: Step | undefined;
  for (const token of tokens) {
    step = await next(typeof token === 'string' ? Buffer.from(token) : token);
    if (step.kind !== 'challenge') break;
    next = step.next;
  }
  return step!;
}

const textOf = (step: Step): string => Buffer.from(step.kind === 'refused' ? [] : step.answer).toString();
const FIRST = 'n,,n=user,r=rOprNGfwEbeRWgbNEkqO';
const FINAL = `c=biws,r=${NONCE},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`;

describe('scramExchange()', () => {
  test.each([
    {
      name: 'RFC 5802',
      mechanism: SHA1,
      salt: 'QSXCR+Q6sek8bf92',
      serverNonce: '3rfcNHYJY1ZVvWVs7j',
      messages: [
        'n,,n=user,r=fyko+d2lbbFgONRv9qkxdawL',
        'r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096',
        'c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=',
        'v=rmF9pqV8S7suAoZWja4dJRkFsKQ=',
      ],
    },
    {
      name: 'RFC 7677',
      mechanism: SHA256,
      salt: 'W22ZaJ0SNY7soEsUEjb6gQ==',
      serverNonce: SERVER_NONCE,
      messages: [
        FIRST,
        `r=${NONCE},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`,
        FINAL,
        'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
      ],
    },
  ])('answers as in $name', async ({ mechanism, salt, serverNonce, messages }) => {
    const user = userOf(mechanism, Buffer.from(salt, 'base64'));
    const first = await scramExchange({ mechanism, find: () => user, nonce: () => serverNonce })(
      Buffer.from(messages[0]!),
    );
    expect(textOf(first)).toBe(messages[1]);
    const last = await (first as Extract<Step, { kind: 'challenge' }>).next(Buffer.from(messages[2]!));
    expect(textOf(last)).toBe(messages[3]);
    expect(last).toMatchObject({ kind: 'proven', proof: { user: 'user' } });
  });

  /** Computes a valid proof for arbitrary client messages. */
  async function prove(user: ScramUser, first: string, change: (final: string) => string = (final) => final) {
    const [, header = '', bare = ''] = /^(.*?,.*?,)(.*)$/.exec(first)!;
    const challenge = await begin(user)(Buffer.from(first));
    if (challenge.kind !== 'challenge') return challenge;
    const server = readServerFirst(challenge.answer)!;
    const withoutProof = change(writeClientFinal(header, server.nonce));
    const salted = saltPassword(SHA256, 'pencil', server);
    const proof = clientProof(SHA256, salted, authMessage(bare, textOf(challenge), withoutProof));
    return challenge.next(Buffer.from(`${withoutProof},p=${Buffer.from(proof).toString('base64')}`));
  }

  test('accepts the doubled client nonce that old librdkafka versions send', async () => {
    const twice = await prove(USER, 'n,,n=user,r=x', (final) => final.replace('r=x', 'r=xx'));
    expect(twice).toMatchObject({ kind: 'proven' });
    expect(await prove(USER, 'n,,n=user,r=x', (final) => final.replace('r=x', 'r=xy'))).toMatchObject({
      kind: 'refused',
    });
  });

  test.each([
    ['its own name as the one to act as', 'n,a=user,n=user,r=x'],
    ['a header of clients that know channel binding', 'y,,n=user,r=x'],
    ['extensions', 'n,,n=user,r=x,later=1'],
  ])('takes %s', async (_, first) => {
    expect(await prove(USER, first)).toMatchObject({ kind: 'proven' });
  });

  test.each([
    ['an unknown user who knows the password', ABSENT, 'n,,n=user,r=x', undefined, 'Unknown user'],
    ['another name to act as', USER, 'n,a=admin,n=user,r=x', undefined, 'another user'],
    ['channel binding', USER, 'p=tls-unique,,n=user,r=x', undefined, 'no first message'],
    ['a delegation token', USER, 'n,,n=user,r=x,tokenauth=true', undefined, 'delegation token'],
    [
      'a nonce that only ends like ours',
      USER,
      'n,,n=user,r=x',
      (text: string) => text.replace('r=x', 'r=yx'),
      'another',
    ],
    ['another header', USER, 'n,,n=user,r=x', (text: string) => text.replace('biws', 'eSws'), 'another'],
  ])('rejects %s', async (_, user, first, change, cause) => {
    expect(await prove(user, first, change)).toMatchObject({ kind: 'refused', cause: expect.stringContaining(cause) });
  });

  test('does not reveal whether a user exists', async () => {
    const [known, unknown] = await Promise.all([begin()(Buffer.from(FIRST)), begin(ABSENT)(Buffer.from(FIRST))]);
    expect(textOf(unknown)).toBe(textOf(known));
  });

  test('rejects corrupted or random tokens without throwing', async () => {
    const bytes = fc.uint8Array({ maxLength: 200 });
    const change = fc.record({ at: fc.nat(), byte: fc.integer({ min: 0, max: 255 }) });
    await fc.assert(
      fc.property(fc.array(change, { minLength: 1, maxLength: 3 }), bytes, async (changes, random) => {
        const damaged = Buffer.from(FINAL);
        for (const { at, byte } of changes) damaged[at % damaged.length] = byte;
        if (damaged.equals(Buffer.from(FINAL))) return;
        for (const tokens of [
          [FIRST, damaged],
          [FIRST, random],
          [random, FINAL],
        ]) {
          expect((await play(begin(), tokens)).kind).toBe('refused');
        }
      }),
      { numRuns: 2_000 },
    );
  });
});
